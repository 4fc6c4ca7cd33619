package add

import (
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/semaphore"
)

// task says what a job must do. It is the same for all runs of the job, and does not change while they run.
type task struct {
	path    string
	options Options
	ownership

	// updatedKey is the key of the share to update; 0: the user adds the path.
	updatedKey catalog.Key
	// seq is the sequence number of the share from which the options were read, or 0 if the caller has given
	// them. The job fails if the number has changed, because the options may then be outdated.
	seq int64
	// movedID is the content that the path must have; zero: any. See AddMoved.
	movedID content.ID
	// editedUnlisted makes a share unlisted if its content has changed: peers then find it only by its exact
	// name or ID.
	editedUnlisted bool
	enter          func(dir string) // if set, called with the absolute path before a directory is read

	// reading limits the files that concurrent jobs read, by their total size; nil: no limit.
	reading   *semaphore.Weighted
	writers   *writersDeadline // nil: the job does not wait for a file that is being written
	finishing finishingFiles
}

// newUpdateTask returns the task of making the next version of r, with its recorded options.
func newUpdateTask(r catalog.Record) task {
	o, _ := OptionsOf(r) // callers that may meet a record without options check that first
	return task{path: r.Path, options: o, updatedKey: r.Key, seq: r.Seq}
}

// newWalkTask returns a task that walks the directory of r as the next version of r would.
func newWalkTask(r catalog.Record) task {
	o, _ := OptionsOf(r)
	t := task{path: r.Path, options: o, ownership: ownership{owner: r.Owner}}
	if r.Owner.IsZero() {
		t.updatedKey = r.Key
	}
	return t
}

// checkRequest returns an error if the user must not share t.path, which is absolute, or not with this scope.
func (t *task) checkRequest() error {
	if t.options.Scope.ByID && t.owner.Kind != report.OwnerPin {
		return report.Explainf(report.ErrRefused, "only pinned content is shared by its ID alone")
	}
	if t.options.Scope.ByLink && !t.options.Scope.Unlisted {
		return report.Explainf(report.ErrRefused, "a share for people with its link must also be unlisted")
	}

	people := t.options.Scope.People()
	if len(people) > report.SharePeopleMax {
		return fmt.Errorf("a share can be for at most %d people, not for %d", report.SharePeopleMax, len(people))
	}
	for _, to := range people {
		if _, err := names.ParsePeerID(to.String()); err != nil {
			return fmt.Errorf("invalid device ID to share with: %w", err)
		}
	}

	const sep = string(filepath.Separator)
	if strings.Contains(t.path+sep, sep+disk.OldDir+sep) {
		return fmt.Errorf("old versions of a followed folder may be restricted, so copy them to another folder to share them: %w", report.ErrNotShareable)
	}
	if !utf8.ValidString(t.path) { // the catalog stores paths as JSON, which would change this path
		return fmt.Errorf("the path \"%s\" is not UTF-8: %w: %w", names.Escape(t.path), report.ErrNotShareable, names.ErrBadName)
	}
	return nil
}

// isTypedByUser reports whether the user has named the path of the job, and so may lift its restriction.
func (t *task) isTypedByUser() bool { return t.updatedKey == 0 && !t.options.Narrow }
