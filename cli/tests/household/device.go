package household

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/nodetest/wires"
)

// A device is a computer, and stands for its user as well.
type device struct {
	name     string
	dir      string // the user's files, and the working directory; the data directory is beside it
	machine  *wires.Machine
	host     byte // the last byte of its address, unless the router gives it another one
	id       string
	commands []*command
	speller  *speller // that of the world; may be nil
	// transcript gets all that the commands print. Lines of logs then go only there. It may be nil.
	transcript io.Writer
	// networkKey is set for a stranger who has the key of the closed network.
	networkKey string

	contact    *device // may be nil
	groupOwner *device // of the group that it is in, or nil

	place   *place
	network network   // as its user has saved it
	changed time.Time // when it last moved, joined, or started or stopped a peer
	// hasOldSettings is true if a screen has said that the running peer does not use the saved network yet.
	hasOldSettings bool
	// hasLeftClosedNetwork is true if its user has removed the key, so that the files of that network are held back.
	hasLeftClosedNetwork bool
}

// content is the bytes of a file. No two files that people make have the same, unless one is a copy.
type content string

// files has contents by their paths, which have slashes.
type files map[string]content

// usualFiles are the files of which each person has some. Everybody uses the same names.
var usualFiles = [][]string{
	{"tax.pdf"},
	{"notes.txt"},
	{"Work/annual report.pdf", "Work/cover letter.odt"},
	{"Pictures/beach.jpg", "Pictures/family photo.jpg", "Pictures/summer holiday.jpg"},
	{"Trip/notes.txt", "Trip/Tickets/train.pdf"},
}

func (w *world) addDevice(name string, at *place) *device {
	d := &device{name: name, dir: filepath.Join(w.dir, name), machine: w.internet.AddMachine(), host: byte(10 + len(w.devices)), place: at}
	d.speller = w.speller
	w.must(os.Mkdir(d.dir, 0o755))
	d.machine.Plug(at.wires, d.host)
	w.devices = append(w.devices, d)
	w.check.addDevice(d)
	return d
}

func (d *device) getenv(name string) string {
	switch name {
	case "HOME":
		return d.dir
	case "P2PSHARE_HOME":
		return d.dir + ".data"
	case "P2PSHARE_ALIAS":
		return d.name
	case "P2PSHARE_NETWORK_KEY":
		return d.networkKey
	case "TERM":
		return "dumb" // no line is drawn twice
	}
	return ""
}

func (d *device) describePlace() string {
	if d.network == noNetwork {
		return d.place.name
	}
	return fmt.Sprintf("%s (in the %s network)", d.place.name, d.network)
}

// listRunning returns the commands that have not ended, and in which Ctrl-C was not pressed.
func (d *device) listRunning() []*command {
	return slices.DeleteFunc(slices.Clone(d.commands), func(c *command) bool { return c.isInterrupted || !c.isRunning() })
}

// hasDaemon reports whether a daemon has said that it is ready, and still runs.
func (d *device) hasDaemon() bool {
	return slices.ContainsFunc(d.listRunning(), func(c *command) bool { return c.verb() == "daemon" && isReady(c.screen.String()) })
}

func (d *device) switchOff() {
	for _, c := range d.commands {
		c.interrupt()
	}
	for _, c := range d.commands {
		<-c.ended
	}
	d.machine.Unplug()
}

// loseDevice takes a device off the network before its daemon can say goodbye.
func (w *world) loseDevice(d *device) {
	d.machine.Unplug()
	d.switchOff()
}

// readFiles returns all files of the user, including hidden ones.
func (d *device) readFiles() files { return readTree(os.DirFS(d.dir)) }

func readTree(dir fs.FS) files {
	found := files{}
	fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			data, _ := fs.ReadFile(dir, name) // a file that can't be read counts as lost
			found[name] = content(data)
		}
		return nil
	})
	return found
}

// listPaths returns the files and folders that a file manager shows, in order.
func (d *device) listPaths() []string {
	shown := map[string]bool{}
	for name := range d.readFiles() {
		for ; name != "." && !isHidden(name); name = path.Dir(name) {
			shown[name] = true
		}
	}
	return slices.Sorted(maps.Keys(shown))
}

func (d *device) listTopLevel() []string {
	return slices.DeleteFunc(d.listPaths(), func(name string) bool { return strings.Contains(name, "/") })
}

// relativePath converts a path of a command or of a screen to a key of files.
func (d *device) relativePath(name string) string {
	if d.speller != nil {
		name = d.speller.resolvePath(name)
	}
	name = strings.TrimPrefix(name, "~/")
	return path.Clean(strings.TrimPrefix(name, d.dir+"/"))
}

// writeFile creates or edits a file.
func (w *world) writeFile(d *device, name string) {
	w.versions++
	w.writeContent(d, name, content(fmt.Sprintf("%s by %s, #%d", name, d.name, w.versions)))
}

func (w *world) writeContent(d *device, name string, text content) {
	file := filepath.Join(d.dir, name)
	w.must(os.MkdirAll(filepath.Dir(file), 0o755))
	w.must(os.WriteFile(file, []byte(text), 0o644))
	w.must(os.Chtimes(file, time.Now(), time.Now())) // the system uses the real clock
	w.check.noteWritten(d, name, text)
}

func (w *world) deleteFile(d *device, name string) {
	w.must(os.Remove(filepath.Join(d.dir, name)))
	w.check.noteDeleted(d, name)
}

// below returns the file with this path, or the files in this folder that are not hidden.
func (f files) below(root string) files {
	found := maps.Clone(f)
	maps.DeleteFunc(found, func(name string, _ content) bool { return !isWithin(name, root) || isHidden(name) })
	return found
}

func (f files) has(c content) bool {
	return slices.Contains(slices.Collect(maps.Values(f)), c)
}

func (f files) sortedPaths() []string { return slices.Sorted(maps.Keys(f)) }

func isWithin(name, root string) bool { return name == root || strings.HasPrefix(name, root+"/") }

func isHidden(name string) bool { return strings.Contains("/"+name, "/.") }
