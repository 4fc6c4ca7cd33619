package health

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// A peer creates its identity and its catalog if they are missing. In a data directory that was used before, that is a
// loss, unless the user has deleted the file on purpose. So the peer starts, but leaves a note, NAME.missing-TIME, which
// status and doctor report until the user deletes it.

const missingMark = ".missing"

// MissingFile is a file that every used data directory has.
type MissingFile struct {
	Message string // what the user loses with it

	name, key string
	later     []string // files that a peer creates only after this one
}

var neededFiles = []MissingFile{
	{"identity.key was missing, so this device has a new identity, which other devices, groups and synced folders do not know",
		"identity.key", "doctor.new_identity", []string{"catalog.db"}},
	{"catalog.db was missing, so all shares and followed folders have to be added again",
		"catalog.db", "doctor.new_catalog", []string{listenPortName, "listings"}},
}

// FindMissingFiles returns the files that a data directory has lost. Call it before the peer is opened. It returns nothing
// for a first start, even if that was interrupted or runs in another process at this moment.
func FindMissingFiles(home string) (missing []MissingFile) {
	exists := func(name string) bool {
		_, err := os.Lstat(filepath.Join(home, name))
		return err == nil
	}
	for _, f := range neededFiles {
		if slices.ContainsFunc(f.later, exists) && !exists(f.name) {
			missing = append(missing, f)
		}
	}
	return missing
}

// LeaveNote records that the file was missing. The caller has locked the data directory.
func (f MissingFile) LeaveNote(home string) error {
	return osfile.WriteFile(osfile.MarkedName(filepath.Join(home, f.name), missingMark), []byte(f.Message+"\n"))
}

func findMissingNotes(home string) (findings []api.Finding) {
	for _, f := range neededFiles {
		notes, _ := fs.Glob(os.DirFS(home), f.name+missingMark+"*") // the pattern is valid
		for _, note := range notes {
			at := filepath.Join(home, note)
			findings = append(findings, api.Finding{Check: "damage", Subject: f.name, State: api.Warn, Key: f.key, Values: share.Values{"path": at}, Message: f.Message,
				Remedy: "unless you wanted this, stop the daemon and restore " + f.name + " from a backup; in either case, delete the note " + share.Escape(at)})
		}
	}
	return findings
}
