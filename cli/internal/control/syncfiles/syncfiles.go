// Package syncfiles has the routes for the files of a synced folder: its history, its conflicts, and the choice of what this device
// keeps. Package control has the routes for the folder itself, and package share does the work.
//
// Begin with Routes in this file. conflicts.go compares the versions of a text.
package syncfiles

import (
	"context"
	"net/http"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// The paths of the routes.
const (
	PathHistory   = "/api/v1/sync/history"
	PathVersions  = "/api/v1/sync/versions"
	PathUndo      = "/api/v1/sync/undo"
	PathConflicts = "/api/v1/sync/conflicts"
	PathKeep      = "/api/v1/sync/keep"
	PathEntries   = "/api/v1/sync/entries"
	PathFetch     = "/api/v1/sync/fetch"
	PathFree      = "/api/v1/sync/free"
	PathSole      = "/api/v1/sync/sole"
)

// UndoRequest is the body of POST /sync/undo. Without step, time and version, it undoes the last step that has changed the path.
type UndoRequest struct {
	Path     string    `json:"path"`               // absolute path of a synced folder, or of anything that is or was in it
	Step     int64     `json:"step,omitempty"`     // number of the step; files that were changed again later stay
	Time     time.Time `json:"time,omitzero"`      // undo all changes from this time on
	Version  string    `json:"version,omitempty"`  // name of the version to which the file at the path returns
	Through  int64     `json:"through,omitempty"`  // that field of the plan; files that have changed since then stay
	DryRun   bool      `json:"dry_run,omitempty"`  // true: change nothing, and answer with the plan
	Detached bool      `json:"detached,omitempty"` // true: answer before the files have arrived
}

// KeepRequest is the body of POST /sync/keep.
type KeepRequest struct {
	Path string `json:"path"` // absolute path of a version, or of a directory with conflicts
	// newer; both; this for the version at the path; or the name of the device that has made the version
	Choice string `json:"choice"`
	// the IDs of all versions that GET /sync/conflicts has listed for the path, in its order; the request is refused if they have changed
	Seen     []content.ID `json:"seen,omitempty"`
	Detached bool         `json:"detached,omitempty"` // true: answer before the files are in their places
}

// FetchRequest is the body of POST /sync/fetch.
type FetchRequest struct {
	Path     string `json:"path"`               // absolute path of a synced folder, or of an entry that any device has in it
	Detached bool   `json:"detached,omitempty"` // true: answer before the files have arrived
}

// FreeRequest is the body of POST /sync/free.
type FreeRequest struct {
	Path     string   `json:"path"`               // absolute path of a synced folder, or of an entry in it
	Only     []string `json:"only,omitempty"`     // relative paths that are fetched instead of freed
	Older    float64  `json:"older_s,omitempty"`  // free only the files that were last modified at least this many seconds ago
	Detached bool     `json:"detached,omitempty"` // true: answer before the fetched files have arrived
}

// SyncOutcome is the last event of a request to undo, keep, fetch or free.
type SyncOutcome struct{ share.SyncResult }

func (*SyncOutcome) Event() string { return "sync_outcome" }

// SoleFiles is the answer of GET /sync/sole.
type SoleFiles struct {
	Files    int64 `json:"files"`              // number of files that no other device that is online has
	Withheld int64 `json:"withheld,omitempty"` // never set
}

// ageMax keeps the age of files within the range of a time.Duration.
const ageMax = 200 * 365 * 24 * time.Hour

type server struct{ *share.Library }

// Routes returns the operations of this package.
func Routes(l *share.Library) []api.Route {
	s := server{l}
	return []api.Route{
		api.On("GET", PathHistory, listAtPath(s.listSteps)).Listing("steps", ""),
		api.On("GET", PathVersions, api.Lists(s.listVersions)).Listing("versions", ""),
		api.On("POST", PathUndo, api.Runs(s.undoChanges)),
		api.On("GET", PathConflicts, listAtPath(s.listConflicts)).Listing("conflicts", ""),
		api.On("POST", PathKeep, api.Runs(s.keepVersions)),
		api.On("GET", PathEntries, listAtPath(l.SyncEntries)).Listing("entries", ""),
		api.On("POST", PathFetch, api.Runs(s.fetchFiles)),
		api.On("POST", PathFree, api.Runs(s.freeFiles)),
		api.On("GET", PathSole, api.Objects(s.countSoleFiles)),
	}
}

func (s server) listSteps(path string) ([]share.SyncStep, error) {
	h, err := s.SyncHistory(path)
	return h.Steps, err
}

func (s server) listVersions(r *http.Request) ([]share.FileVersion, error) {
	return callAtPath(r.URL.Query().Get("path"), func(path string) ([]share.FileVersion, error) { return s.SyncVersions(r.Context(), path) })
}

func (s server) undoChanges(r *http.Request, req UndoRequest, out *api.Stream) (api.Event, error) {
	if req.Step < 0 || (req.Step > 0 && !req.Time.IsZero()) {
		return nil, fault.Errorf(fault.Usage, "give a positive step, or a time, but not both")
	}
	return runAtPath(r, out, req.Path, s.UndoSync, share.UndoOptions{Step: req.Step, Time: req.Time, Version: req.Version, Through: req.Through, DryRun: req.DryRun, Detached: req.Detached, Progress: out.Progress})
}

func (s server) keepVersions(r *http.Request, req KeepRequest, out *api.Stream) (api.Event, error) {
	if req.Choice == "" {
		return nil, fault.Errorf(fault.Usage, "choice is missing")
	}
	return runAtPath(r, out, req.Path, s.KeepSynced, share.KeepOptions{Choice: req.Choice, Seen: req.Seen, Detached: req.Detached, Progress: out.Progress})
}

func (s server) fetchFiles(r *http.Request, req FetchRequest, out *api.Stream) (api.Event, error) {
	return runAtPath(r, out, req.Path, s.FetchSynced, share.ChooseOptions{Detached: req.Detached, Progress: out.Progress})
}

func (s server) freeFiles(r *http.Request, req FreeRequest, out *api.Stream) (api.Event, error) {
	if req.Older != 0 && (req.Older < 1 || req.Older > ageMax.Seconds()) {
		return nil, fault.Errorf(fault.Usage, "the age of files is a second to 200 years")
	}
	return runAtPath(r, out, req.Path, s.FreeSynced, share.ChooseOptions{Only: req.Only, Older: time.Duration(req.Older * float64(time.Second)), Detached: req.Detached, Progress: out.Progress})
}

func (s server) countSoleFiles(r *http.Request) (SoleFiles, error) {
	query := r.URL.Query()
	return callAtPath(query.Get("path"), func(path string) (sole SoleFiles, err error) {
		sole.Files, err = s.CountSoleFiles(r.Context(), path, query.Get("device"))
		return sole, err
	})
}

func listAtPath[T any](list func(path string) ([]T, error)) http.HandlerFunc {
	return api.Lists(func(r *http.Request) ([]T, error) { return callAtPath(r.URL.Query().Get("path"), list) })
}

func runAtPath[O any](r *http.Request, out *api.Stream, path string, run func(context.Context, string, O) (share.SyncResult, error), options O) (api.Event, error) {
	api.DescribeTask(r.Context(), "changing a synced folder", false)
	result, err := callAtPath(path, func(path string) (share.SyncResult, error) {
		out.Begin(api.ContentTypeLines)
		return run(r.Context(), path, options)
	})
	if err != nil {
		return nil, err
	}
	return &SyncOutcome{result}, nil
}

// Remedy returns the hint for the error with this key, or "". dir is the synced folder as the argument of a command.
func Remedy(key, dir string) string {
	switch key {
	case report.KeySyncNoHistory:
		return "p2pshare sync --history " + dir + " lists all changes"
	case report.KeySyncNoSuchStep:
		return "p2pshare sync --history " + dir + " lists the steps; each device has its own numbers"
	case report.KeySyncVersionGone:
		return "p2pshare sync --history FILE lists the versions of a file"
	case report.KeySyncNoConflict:
		return "p2pshare sync --conflicts " + dir + " lists the conflicts"
	case report.KeySyncNoSuchVersion:
		return "p2pshare sync --conflicts " + dir + " lists the versions"
	case report.KeySyncNoSuchEntry:
		return "p2pshare sync --list " + dir + " shows what the devices have"
	case report.KeySyncNobodyVerifies:
		return "a device that has the files must run p2pshare daemon, and must not be paused"
	case report.KeySyncNoAnswer:
		return "switch on another device of this folder, and run p2pshare daemon there"
	case report.KeySyncAnswerFirst:
		return "p2pshare sync --restore " + dir + " gets the files back, and p2pshare sync explains the other answer"
	case report.KeySyncResumeFirst:
		return "p2pshare sync --resume " + dir
	}
	return ""
}

// AnyFolder is the argument of Remedy if the folder is not known.
const AnyFolder = "DIR"

// callAtPath checks a path from a request, and adds the remedy to an error of call.
func callAtPath[T any](path string, call func(path string) (T, error)) (result T, err error) {
	if !filepath.IsAbs(path) {
		return result, fault.Errorf(fault.Usage, "path must be an absolute path").OfKind("relative_path")
	}
	result, err = call(path)
	if e := fault.Of(err); e != nil && Remedy(e.Key, AnyFolder) != "" {
		err = e.WithHint("%s", Remedy(e.Key, AnyFolder))
	}
	return result, err
}
