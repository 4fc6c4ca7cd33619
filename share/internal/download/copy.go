package download

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A directory (folder.go) and a single file (single.go) have the same record, and the same rules for an update.

func (d *Download) describeOrigin(c resolve.Candidate, part names.Path) copies.Origin {
	origin := copies.Origin{Name: c.Name, Part: part, ID: c.ID, Publisher: d.sender, Group: c.Group}
	if OpenManifest(c).ID == c.ID {
		origin.Publisher = c.Envelope.Sender
	}
	return origin
}

// chooseRules returns what the command allows. usual applies to a plain get.
func (d *Download) chooseRules(usual copies.Consent) copies.Rules {
	return copies.Rules{Consent: copies.ChooseConsent(usual, d.options.Force, d.isDirect), KeepsOld: d.keepsReplaced}
}

// consent is for the questions that are the same for a file and a directory.
func (d *Download) consent() copies.Consent { return d.chooseRules(copies.MayUpdate).Consent }

// describeCopy returns the record that follows an earlier one, which may be zero.
func describeCopy(earlier copies.Record, origin copies.Origin, path string, versions copies.Versions) copies.Record {
	born := readBirthTime(path)
	return copies.Record{
		Origin:      earlier.Follow(origin),
		Path:        path,
		Born:        born,
		BornEarlier: earlier.ListBornBefore(born),
		Number:      readFileNumber(path),
		Journal:     earlier.Journal,
		Versions:    versions,
	}
}

// wholeCopy is the copy of a whole directory, inside which the file or subdirectory of options.Path is saved at its place.
type wholeCopy struct {
	copies.Record
	paths copies.PathMap
}

// findWholeCopy returns the directory of the wholeCopy for a target, or "".
func (d *Download) findWholeCopy(target string) (dir string) {
	dir, isAtItsPlace := strings.CutSuffix(target, filepath.FromSlash("/"+string(d.options.Path)))
	if d.options.Path == "" || !isAtItsPlace {
		return ""
	}

	saved, isRecorded := d.Catalog.SavedHead(dir)
	if !isRecorded || !saved.IsSame(d.describeOrigin(d.candidate, "")) {
		return ""
	}
	return dir
}

// cutFromWhole returns the record of the part at target, which is taken from that of the whole copy in dir.
func (d *Download) cutFromWhole(dir, target string, paths copies.PathMap) (*wholeCopy, copies.Record) {
	whole := &wholeCopy{paths: paths}
	whole.Record, _ = d.Catalog.Saved(dir) // without a record, all files count as the user's

	versions := paths.CutPart(whole.VersionsFor(readOwnBirthTime(dir, whole.Record)))
	part := describeCopy(copies.Record{}, d.describeOrigin(d.candidate, d.options.Path), target, versions)
	part.IsOld = whole.IsOld
	return whole, part
}

// pasteIntoWhole stores the versions of a part.
func (d *Download) pasteIntoWhole(whole *wholeCopy, part copies.Versions) error {
	whole.Versions = whole.paths.PastePart(whole.Versions, part)
	return d.Catalog.PutSaved(whole.Record)
}

// readBirthTime returns the value for copies.Record.Born.
func readBirthTime(path string) int64 {
	info, err := os.Lstat(path)
	if err != nil {
		return 0
	}
	born, known := disk.BirthTime(path, info)
	if !known {
		return 0
	}
	return born.UnixNano()
}

// readFileNumber returns the value for copies.Record.Number.
func readFileNumber(path string) uint64 {
	if runtime.GOOS != "windows" {
		return 0
	}
	info, err := disk.Lstat(path)
	if err != nil {
		return 0
	}
	return disk.IdentityOf(info).Ino
}

// readOwnBirthTime is like readBirthTime, but returns 0 for a time that was inherited from the recorded copy.
func readOwnBirthTime(path string, saved copies.Record) int64 {
	born := readBirthTime(path)
	if saved.IsSucceededBy(born, readFileNumber(path)) {
		return 0
	}
	return born
}

// addSetAside adds the files that an update in the directory dir has set aside to a result.
func addSetAside(got *Got, u *saving.Update, dir string) {
	in, locals := u.SetAside()
	for _, local := range locals {
		got.SetAside.Add(local)
	}
	if len(locals) > 0 {
		got.SetAsideIn = filepath.Join(dir, filepath.FromSlash(in))
	}
}
