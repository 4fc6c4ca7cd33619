package health

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// A peer creates its identity and its catalog if they are missing. In a data directory that was used before, that is a
// loss, unless the user has deleted the file on purpose. So the peer starts, but leaves a note, NAME.missing-TIME, which
// status and doctor report until the user deletes it.

const missingMark = ".missing"

// MissingFile is a file that every used data directory has.
type MissingFile struct {
	Message string // what the user loses with it

	name  string
	kind  finding.Kind
	later []string // files that a peer creates only after this one
}

var neededFiles = []MissingFile{
	{name: "identity.key", kind: finding.NewIdentity, later: []string{"catalog.db"}},
	{name: "catalog.db", kind: finding.NewCatalog, later: []string{listenPortName, "listings"}},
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
			f.Message = f.kind.Report(nil).Message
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
			findings = append(findings, f.kind.Report(share.Values{"path": filepath.Join(home, note)}))
		}
	}
	return findings
}
