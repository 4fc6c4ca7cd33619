package e2e

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// scene is the setting of one cell in the table of promises: Ann has an album, and Bob is to get it. They are on a
// network of their own, use the default settings, and read the screen as people do.
type scene struct {
	t        *testing.T
	way      *way
	lab      *lab.Network
	host     string // network namespace
	ann, bob *person
	ticket   string // of the last offer
	running  []*lab.Process
}

type person struct {
	*lab.Peer
	daemon   *runningDaemon // nil: none
	isMember bool           // of a group
}

type runningDaemon struct {
	*lab.Process
	addr string
}

// albumName needs quotes in a shell.
const albumName = "Ann's album"

// album has the texts of the files that each album has, by their paths.
var album = map[string]string{"a.txt": "the first file", "trip/b.txt": "a file in a folder", "z.txt": "the last file"}

func albumTexts() []string { return slices.Collect(maps.Values(album)) }

func (p *person) album() string { return filepath.Join(p.Dir, albumName) }

func newScene(t *testing.T, w *way) *scene {
	s := &scene{t: t, way: w, lab: lab.NewNetwork(t)}
	if _, err := exec.LookPath("setpriv"); err != nil {
		t.Skip("unreadable files need setpriv, from util-linux")
	}
	s.host = s.lab.LAN(1)[0]
	s.ann, s.bob = s.newPerson(), s.newPerson()
	for file, text := range album {
		s.write(s.ann, file, text, 0o644)
	}
	return s
}

func (s *scene) newPerson() *person {
	p := &person{Peer: lab.NewPeer(s.t)}
	p.Netns = s.host
	p.Env = []string{"HOME=" + p.Dir}
	return p
}

// replaceBob lets the next download begin with nothing. A member of a group only loses the downloaded album.
func (s *scene) replaceBob() {
	if !s.bob.isMember {
		s.bob = s.newPerson()
		return
	}
	s.check(os.RemoveAll(s.bob.Dir))
	s.check(os.Mkdir(s.bob.Dir, 0o755))
}

func (s *scene) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// start starts a command that prints text, in one stream as on a terminal. It lacks root's right to read every file.
func (s *scene) start(p *person, args ...string) *lab.Process {
	c := p.Command(s.t.Context(), args...)
	c.Args = slices.DeleteFunc(c.Args, func(arg string) bool { return arg == "--json" })
	c.Args = slices.Insert(c.Args, slices.Index(c.Args, lab.Program),
		"setpriv", "--bounding-set=-dac_override,-dac_read_search", "sh", "-c", `umask 002; exec "$0" "$@" 2>&1`)
	proc := lab.StartProcess(s.t, c)
	s.running = append(s.running, proc)
	return proc
}

// screenOf returns what a command of a scene has printed so far.
func screenOf(p *lab.Process) string { return p.Stderr.String() }

func (s *scene) run(p *person, args ...string) taken {
	proc := s.start(p, args...)
	code, _ := proc.AwaitEvents(s.t)
	return taken{ok: code == 0, code: code, screen: screenOf(proc)}
}

func (s *scene) mustRun(p *person, args ...string) (screen string) {
	s.t.Helper()
	got := s.run(p, args...)
	if !got.ok {
		s.t.Fatalf("p2pshare %q: exit %d\n%s", args, got.code, got.screen)
	}
	return got.screen
}

func (s *scene) mustTake(ticket string) taken {
	s.t.Helper()
	got := s.way.take(s, ticket)
	if !got.ok {
		s.t.Fatalf("the album does not arrive:\n%s", got.screen)
	}
	return got
}

// offer starts a command of Ann for the album, and waits until it prints the ticket.
func (s *scene) offer(pattern, command string, flags []string) offered {
	s.t.Helper()
	proc := s.start(s.ann, append([]string{command, albumName}, flags...)...)
	s.awaitText(proc, pattern)
	s.ticket = s.find(screenOf(proc), pattern)
	return offered{proc, s.ticket}
}

// awaitText waits until a command has printed a match of the pattern, or has ended.
func (s *scene) awaitText(p *lab.Process, pattern string) (found bool) {
	s.t.Helper()
	wanted := regexp.MustCompile(pattern)
	deadline := time.After(lab.CommandMax)
	for {
		screen, more := p.Stderr.After(0)
		if wanted.MatchString(screen) {
			return true
		}
		select {
		case <-more:
		case <-p.Events: // closed, because the command prints no JSON
			return wanted.MatchString(screenOf(p))
		case <-deadline:
			s.t.Fatalf("waited in vain for %s:\n%s", pattern, screen)
		}
	}
}

func (s *scene) await(what string, done func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); !done(); lab.Pause(s.t.Context(), lab.LookEvery) {
		if time.Now().After(deadline) {
			s.t.Fatalf("waited in vain for %s", what)
		}
	}
}

// find returns the last group of the first match of a pattern, or the match if the pattern has no group.
func (s *scene) find(screen, pattern string) string {
	s.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(screen)
	if match == nil {
		s.t.Fatalf("the screen lacks %s:\n%s", pattern, screen)
	}
	return match[len(match)-1]
}

func (s *scene) idOf(p *person) string { return s.find(s.mustRun(p, "id"), `12D3\w+`) }

func (s *scene) startDaemon(p *person, flags ...string) *runningDaemon {
	s.t.Helper()
	const addr = `addr +(/ip4/10\S+/tcp/\S+)`
	proc := s.start(p, append([]string{"daemon"}, flags...)...)
	s.awaitText(proc, addr)
	p.daemon = &runningDaemon{proc, s.find(screenOf(proc), addr)}
	return p.daemon
}

func (s *scene) stopDaemon(p *person) {
	p.daemon.End(s.t, os.Interrupt)
	p.daemon = nil
}

// stopAll ends all commands, the newest first.
func (s *scene) stopAll() {
	for _, proc := range slices.Backward(s.running) {
		proc.Cmd.Process.Signal(os.Interrupt) // most have ended already
		proc.AwaitEvents(s.t)
	}
	s.ann.daemon = nil
	s.bob.daemon = nil
}

// write writes a file of a person's album.
func (s *scene) write(p *person, file, text string, mode fs.FileMode) {
	path := filepath.Join(p.album(), file)
	s.check(os.MkdirAll(filepath.Dir(path), 0o755))
	s.check(os.WriteFile(path, []byte(text), mode))
}

func (s *scene) chmod(file string, mode fs.FileMode) {
	s.check(os.Chmod(filepath.Join(s.ann.album(), file), mode))
}

var noise = []byte("what a failing disk has left\n")

// overwrite damages files in a data directory, and returns their names.
func (s *scene) overwrite(p *person, files ...string) (names []string) {
	for _, file := range files {
		path := filepath.Join(p.Home, file)
		s.check(os.MkdirAll(filepath.Dir(path), 0o700))
		s.check(os.WriteFile(path, noise, 0o600))
		names = append(names, filepath.Base(file))
	}
	return names
}

// readTexts returns the contents of all files below a person's working directory, except for the journal of follow.
func (s *scene) readTexts(p *person) (texts []string) {
	s.check(filepath.WalkDir(p.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || d.Name() == ".journal" {
			return err
		}
		text, err := os.ReadFile(path)
		texts = append(texts, string(text))
		return err
	}))
	return texts
}

func (s *scene) checkHasTexts(p *person, after taken, texts ...string) {
	s.t.Helper()
	has := s.readTexts(p)
	for _, text := range texts {
		if !slices.Contains(has, text) {
			s.t.Errorf("no file in %s has %q after:\n%s", p.Dir, text, after.screen)
		}
	}
}

// othersCanRead reports whether the modes of a file, and of the directories from root to it, let other users read it.
func (s *scene) othersCanRead(root, file string) bool {
	for need := fs.FileMode(0o044); ; file, need = filepath.Dir(file), 0o011 {
		info, err := os.Stat(filepath.Join(root, file))
		s.check(err)
		if allowed := info.Mode()&need != 0; !allowed || file == "." {
			return allowed
		}
	}
}

// checkOnlyOwnerWrites checks the modes of some files and directories below root.
func (s *scene) checkOnlyOwnerWrites(root string, paths ...string) {
	s.t.Helper()
	for _, path := range paths {
		info, err := os.Stat(filepath.Join(root, path))
		s.check(err)
		if info.Mode()&0o022 != 0 {
			s.t.Errorf("other users can change the copy of %s (%v), but not the original", path, info.Mode())
		}
	}
}
