package download

import (
	"os"
	"path/filepath"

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
	rules := copies.Rules{Consent: usual, KeepsOld: d.keepsReplaced}
	switch {
	case d.options.Force:
		rules.Consent = copies.MayForce
	case d.isDirect:
		rules.Consent = copies.MayAdd
	}
	return rules
}

// describeCopy returns the record that follows an earlier one, which may be zero.
func describeCopy(earlier copies.Record, origin copies.Origin, path string, versions copies.Versions) copies.Record {
	return copies.Record{Origin: earlier.Follow(origin), Path: path, Born: readBirthTime(path), Versions: versions}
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
