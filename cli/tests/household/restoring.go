package household

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	// pinPattern matches the state and the name in a line of pins.
	pinPattern = regexp.MustCompile(`(?m) [0-9a-f]{8}  (\S.*?)  +(\S+?)/?(?:  |$)`)
	// versionPattern matches the word for a version and its ID, as in @family/Documents#798f03aa.
	versionPattern = regexp.MustCompile(`@\S+#([0-9a-f]+)`)
	// datePattern matches the date with which the line of a version begins.
	datePattern = regexp.MustCompile(`(?m)^(\w+ [\d-]+ \d\d:\d\d)  `)
)

// restoreAfterLoss gives an owner a new laptop on the next day, and restores all versions of everybody's folders there. It
// returns the path of the owner's newest version, or "".
func (f *family) restoreAfterLoss(unlucky *owner) (newest string) {
	f.sleepUntilEvening()
	f.letNASClean()
	for _, o := range f.owners {
		if o != unlucky && o.storesCopies { // a screen may have counted a copy that the NAS lacks
			f.wake(o.laptop)
		}
	}
	f.replaceLaptop(unlucky)
	time.Sleep(settleTime)
	if f.happens(0.4) && !f.backups.isRoomScarce {
		f.replaceServer(f.nas, "--force") // a family has fewer than the three copies that its pins ask for
	}
	folders := f.restoreAll(unlucky.laptop, unlucky)
	for _, o := range f.owners {
		if !o.sharesNameWith(unlucky) {
			f.restoreAll(unlucky.laptop, o)
		}
	}
	for _, j := range slices.Backward(f.backups.jobs) {
		i := slices.IndexFunc(folders, func(folder string) bool { return j.isAmong(takeSnapshot(folder)) })
		if i >= 0 && j.owner == unlucky && !j.isAccident {
			return folders[i]
		}
	}
	return ""
}

// restoreAll downloads an owner's folder by its name, and each version that the device's screens list. It returns their paths.
func (f *family) restoreAll(d *device, o *owner) (folders []string) {
	f.wake(d)
	pins := f.runUnattended(d, "pins")
	restore := f.restorePlain
	if o.isSealing() {
		restore = f.restoreSealed
	}
	folders = restore(pins, o)
	var restored []snapshot
	for _, folder := range folders {
		restored = append(restored, takeSnapshot(folder))
	}
	f.backups.checkVersions(pins, o, restored)
	return folders
}

func (f *family) restorePlain(pins *command, o *owner) []string {
	d := pins.device
	c, folders := f.download(d, "get", "@"+groupName+"/"+o.folder)
	f.backups.checkNewest(c, o, folders)
	isFetched := map[string]bool{}
	for _, version := range versionPattern.FindAllStringSubmatch(f.listVersions(pins, o.folder), -1) {
		word, id := version[0], version[1]
		if !isFetched[id] {
			_, saved := f.download(d, "get", word)
			folders = append(folders, saved...)
			isFetched[id] = len(saved) > 0
		}
	}
	return folders
}

// restoreSealed needs the recovery phrase, and the dates that every member can see.
func (f *family) restoreSealed(pins *command, o *owner) []string {
	d := pins.device
	dates := findAll(datePattern, f.listVersions(pins, "sealed-"))
	dates = append(dates, f.listFirstDates(pins)...)
	d.switchOff() // a restore runs a peer of its own, and a simulated machine has only one port for peers
	d.machine.Plug(f.home.wires, d.host)
	restore := []string{"group", "restore", "--sealed", "--key", o.paper}
	if f.story.Counts["replaced servers"] > 0 { // the paper may name only servers that are gone, so follow the hint for that case
		restore = append(restore, "--peer", fmt.Sprint("192.168.1.", f.nas.host, ":4001"))
	}
	c, folders := f.download(d, restore...)
	f.backups.checkNewest(c, o, folders)
	slices.Sort(dates)
	for _, date := range slices.Compact(dates) {
		_, saved := f.download(d, append(restore, "--at", date)...)
		folders = append(folders, saved...)
	}
	return folders
}

// listFirstDates returns the exact time of the first version of each sealed name, because a later one may be of the same minute.
func (f *family) listFirstDates(pins *command) (dates []string) {
	for _, pin := range pinPattern.FindAllStringSubmatch(pins.screen.String(), -1) {
		name := pin[2]
		if !strings.HasPrefix(name, "sealed-") {
			continue
		}
		for _, r := range f.listName(pins.device, name).rows {
			if r.First && !r.Current && !r.Incomplete {
				dates = append(dates, r.Date.Format(time.RFC3339Nano))
			}
		}
	}
	return dates
}

// listVersions returns the lines for the complete versions of each name that pins has listed, and that begins with prefix.
func (f *family) listVersions(pins *command, prefix string) string {
	var complete strings.Builder
	for _, pin := range pinPattern.FindAllStringSubmatch(pins.screen.String(), -1) {
		if name := pin[2]; strings.HasPrefix(name, prefix) {
			for line := range strings.Lines(f.runUnattended(pins.device, "pins", name).screen.String()) {
				if !strings.Contains(line, "incomplete") {
					complete.WriteString(line)
				}
			}
		}
	}
	return complete.String()
}

// download runs a command with a new output folder. It returns the ended command, and the paths of what it has saved.
func (f *family) download(d *device, args ...string) (_ *command, folders []string) {
	output := fmt.Sprint("restored", len(d.commands), "/")
	c := f.runUnattended(d, append(args, "-o", output)...)
	<-c.ended
	folders, err := filepath.Glob(filepath.Join(d.dir, output, "[^.]*"))
	f.must(err)
	return c, folders
}
