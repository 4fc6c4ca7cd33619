package control

import (
	"cmp"
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// SyncRequest is the body of POST /sync and DELETE /sync. In POST, at most one of the fields code, answer, remove, dismiss, pause, resume
// and settle may be set. Without them, the request begins to sync dir, or invites one more device.
type SyncRequest struct {
	// absolute path of the folder on this device. With a code it need not exist, and if it is left out, a new directory in the
	// folder of this peer is used.
	Dir     string   `json:"dir,omitempty"`
	Code    string   `json:"code,omitempty"`     // join the folder for which another device has made this code
	Exclude []string `json:"exclude,omitempty"`  // patterns of files that this device neither sends nor gets; they replace earlier ones, and an empty one ends all of those
	Expire  float64  `json:"expire_s,omitempty"` // lifetime of a new code in seconds; 0: one hour
	Peers   []string `json:"peers,omitempty"`    // with a code: addresses of peers to ask first: IP:PORT, HOST:PORT or a full multiaddr
	// true: answer before the files are read or downloaded. With a code, the answer still waits for the other device.
	Detached bool `json:"detached,omitempty"`
	// for a folder in the state "asking": accept makes the other devices like this one, and restore gets the files back from them.
	// In any state, dismiss clears the list of lost files.
	Answer string `json:"answer,omitempty"`
	Remove string `json:"remove,omitempty"` // name or peer ID of a device to remove from the folder
	// with remove, and for DELETE: true: continue even if some files may be only on the device that leaves; otherwise the request
	// is refused, with their number in the value sole_files
	Yes bool `json:"yes,omitempty"`

	Dismiss peer.ID `json:"dismiss,omitempty"` // a device to take off the list in the field former

	// true: a request that changes the patterns of a synced folder makes no code
	NoCodeForPatterns bool `json:"no_code_for_patterns,omitempty"`
	// true: a request for a folder that has other devices makes no code
	NoCodeIfJoined bool `json:"no_code_if_joined,omitempty"`

	// true: scan the folder here and on the devices that are online, and answer when those changes have arrived, or can't
	Settle bool `json:"settle,omitempty"`
	// with settle: a device counts as online if it has answered after this time; left out: during the request
	Since time.Time `json:"since,omitzero"`

	Only        []string `json:"only,omitempty"`         // with a code: download nothing but these paths in the folder
	ChooseLater bool     `json:"choose_later,omitempty"` // with a code: true: download nothing until POST /sync/fetch
	Pause       bool     `json:"pause,omitempty"`        // true: pause the folder
	PauseFor    float64  `json:"pause_s,omitempty"`      // with pause: its length in seconds; 0: until a request with resume
	Resume      bool     `json:"resume,omitempty"`       // true: end the pause
}

// SyncedDir reports the state of a synced folder. It is the last event of POST /sync, and the event of DELETE /sync.
type SyncedDir struct {
	share.Synced
	Kind          string       `json:"kind,omitempty"`           // kind of Problem, for programs that show their own messages
	ProblemKey    string       `json:"problem_key,omitempty"`    // key of Problem, for programs that show their own messages
	ProblemValues share.Values `json:"problem_values,omitempty"` // the numbers and names for the text of ProblemKey; why_key is the key of why

	// while there is a code: where it works now: network (on the networks of this machine) or anywhere
	Reach share.LinkReach `json:"reach,omitempty"`
	// while there is a code: flags that a device has to add to p2pshare: --ipfs, or --bootstrap or --peer with an
	// address; left out: the code works on the networks of this machine only
	Flags   []string            `json:"flags,omitempty"`
	Removed *share.SyncedDevice `json:"removed,omitempty"` // in the answer to a request with the field remove: that device

	Obstacles []api.Obstacle `json:"obstacles,omitempty"` // while there is a code: why fewer people can reach this peer than its settings allow
}

func (*SyncedDir) Event() string { return "synced" }

// Syncing is the event "sync" of GET /events: all synced folders.
type Syncing struct {
	Dirs []*SyncedDir `json:"dirs"`
}

// NewSyncedDir returns the report of a folder, without the reach of its code.
func NewSyncedDir(f share.Synced) *SyncedDir {
	d := &SyncedDir{Synced: f}
	if e := fault.Of(f.Err); e != nil {
		d.Kind = e.Kind
		d.ProblemKey = e.Kind
		if e.Key != "" {
			d.ProblemKey = e.Key
			d.ProblemValues = e.Values
		}
	}
	return d
}

// describeSynced returns the report of a folder, with the reach of its code.
func describeSynced(f share.Synced, library *share.Library, reach *reachChecker) *SyncedDir {
	d := NewSyncedDir(f)
	if f.Code != "" {
		d.Reach, d.Flags = library.ReachOfCode(f.Code), reach.flagsToFindThisPeer()
		d.Obstacles = reach.listCodeObstacles(d.Reach)
	}
	return d
}

func describeSyncedDirs(library *share.Library, reach *reachChecker) []*SyncedDir {
	dirs := []*SyncedDir{}
	for _, f := range library.Syncing() {
		dirs = append(dirs, describeSynced(f, library, reach))
	}
	return dirs
}

// syncServer begins, changes, lists and ends the syncing of folders. The library keeps their state.
type syncServer struct {
	library *share.Library
	folder  *folder.Folder
	peers   []peer.AddrInfo // see Config.Peers
	service api.Service
	offers  *offers.Server // searches for the device that has made a code
	reach   *reachChecker
}

func newSyncServer(cfg Config, downloads *folder.Folder, offerServer *offers.Server, reach *reachChecker) *syncServer {
	return &syncServer{library: cfg.Library, folder: downloads, peers: cfg.Peers, service: cfg.Service, offers: offerServer, reach: reach}
}

func (s *syncServer) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathSync, api.Runs(s.serveSyncRequest)),
		api.On("DELETE", pathSync, api.Answers(s.stopSyncing)),
		api.On("GET", pathSync, api.Lists(s.listSynced)).Listing("synced", ""),
	}
}

// listSynced answers GET /sync.
func (s *syncServer) listSynced(*http.Request) ([]*SyncedDir, error) {
	return describeSyncedDirs(s.library, s.reach), nil
}

// serveSyncRequest answers POST /sync. Unless the request is detached, the answer comes when the folder is up to date,
// has to wait, or needs a decision of the user.
func (s *syncServer) serveSyncRequest(r *http.Request, req SyncRequest, out *api.Stream) (api.Event, error) {
	if err := req.checkFields(); err != nil {
		return nil, err
	}
	if req.Remove != "" {
		return s.removeSyncedDevice(r.Context(), req)
	}
	if req.Dismiss != "" {
		return s.dismissFormerDevice(req)
	}
	if req.Pause || req.Resume {
		return s.setSyncPause(req)
	}
	if s.service < api.ServiceServing {
		return nil, fault.Errorf(fault.Refused, "p2pshare runs for one command only, and syncs nothing").WithHint("start p2pshare daemon")
	}
	api.DescribeTask(r.Context(), "syncing a folder", req.Code == "" && req.Answer == "") // a code and an answer work only once
	o := share.SyncOptions{Exclude: req.Exclude, Only: req.Only, ChooseLater: req.ChooseLater, NoCodeForPatterns: req.NoCodeForPatterns, NoCodeIfJoined: req.NoCodeIfJoined,
		Detached: req.Detached, Expire: time.Duration(req.Expire * float64(time.Second)), Progress: out.Progress, Note: out.Note}
	var f share.Synced
	var err error
	switch {
	case req.Code != "":
		f, err = s.joinSyncedFolder(r.Context(), req, o, out)
	case req.Settle:
		out.Begin(api.ContentTypeLines)
		f, err = s.library.SettleSync(r.Context(), req.Dir, req.Since, o)
	case req.Answer != "":
		out.Begin(api.ContentTypeLines)
		f, err = s.library.AnswerSync(r.Context(), req.Dir, share.SyncAnswer(req.Answer), o)
		if e := fault.Of(err); e != nil && e.Key == report.KeySyncNoQuestion && req.Answer == string(share.SyncRestore) {
			err = e.WithHint("p2pshare sync --undo FILE brings a deleted or overwritten file back, and p2pshare sync --history DIR lists the changes")
		}
	default:
		out.Begin(api.ContentTypeLines)
		f, err = s.library.Sync(r.Context(), req.Dir, o)
	}
	if err != nil {
		return nil, err
	}
	if f.Code != "" {
		s.reach.testNetwork(r.Context())
	}
	return describeSynced(f, s.library, s.reach), nil
}

func (req SyncRequest) checkFields() error {
	actions := slices.DeleteFunc([]bool{req.Code != "", req.Answer != "", req.Remove != "", req.Dismiss != "", req.Pause, req.Resume, req.Settle}, func(set bool) bool { return !set })
	switch answer := share.SyncAnswer(req.Answer); {
	case len(actions) > 1:
		return fault.Errorf(fault.Usage, "code, answer, remove, dismiss, pause, resume and settle exclude each other")
	case ((len(req.Only) > 0 || req.ChooseLater) && req.Code == "") || (req.PauseFor != 0 && !req.Pause):
		return fault.Errorf(fault.Usage, "only needs code, and pause_s needs pause")
	case req.PauseFor != 0 && (req.PauseFor < 1 || req.PauseFor > api.TimeoutMax.Seconds()):
		return fault.Errorf(fault.Usage, "a pause lasts for a second to a year")
	case answer != "" && answer != share.SyncAccept && answer != share.SyncRestore && answer != share.SyncDismiss:
		return fault.Errorf(fault.Usage, "answer must be %q, %q or %q", share.SyncAccept, share.SyncRestore, share.SyncDismiss)
	case req.Expire != 0 && (req.Expire < 1 || req.Expire > api.TimeoutMax.Seconds()):
		return fault.Errorf(fault.Usage, "a code lasts for a second to a year")
	case !filepath.IsAbs(req.Dir) && (req.Dir != "" || req.Code == ""):
		return fault.Errorf(fault.Usage, "dir must be an absolute path").OfKind("relative_path")
	}
	return nil
}

func (s *syncServer) joinSyncedFolder(ctx context.Context, req SyncRequest, o share.SyncOptions, out *api.Stream) (f share.Synced, err error) {
	link, err := share.ParseCodeLink(req.Code)
	if err != nil {
		return f, err
	}
	peers, err := share.ParsePeers(req.Peers)
	if err != nil {
		return f, err
	}
	o.Peers = slices.Concat(link.Peers, peers, s.peers)
	if req.Dir == "" {
		o.Parent, err = s.folder.MakeOwn()
		if err != nil {
			return f, err
		}
	}
	out.Begin(api.ContentTypeLines)
	o.Missed = offers.WarnOfMisses(func(w *api.Warning) { out.Send(w) })
	err = s.offers.Search(ctx, link.Code, out.Note, func(wait time.Duration) (err error) {
		o.SearchMax = wait
		f, err = s.library.JoinSync(ctx, link.Code, req.Dir, o)
		return err
	})
	return f, err
}

func (s *syncServer) setSyncPause(req SyncRequest) (_ api.Event, err error) {
	var f share.Synced
	if req.Pause {
		f, err = s.library.PauseSync(req.Dir, time.Duration(req.PauseFor*float64(time.Second)))
	} else {
		f, err = s.library.ResumeSync(req.Dir)
	}
	if err != nil {
		return nil, err
	}
	return describeSynced(f, s.library, s.reach), nil
}

func (s *syncServer) dismissFormerDevice(req SyncRequest) (api.Event, error) {
	f, err := s.library.DismissFormerDevice(req.Dir, req.Dismiss)
	if err != nil {
		return nil, err
	}
	return describeSynced(f, s.library, s.reach), nil
}

// ValueSoleFiles is in the values of the refusal that SyncRequest.Yes overrides.
const ValueSoleFiles = "sole_files"

// checkNoSoleFiles refuses to let a device leave a folder with files that the others may lack. device is empty for this one.
func (s *syncServer) checkNoSoleFiles(ctx context.Context, req SyncRequest, device string) error {
	if req.Yes {
		return nil
	}
	files, _ := s.library.CountSoleFiles(ctx, req.Dir, device) // the request itself reports an unknown folder or device
	if files == 0 {
		return ctx.Err()
	}

	return fault.Errorf(fault.Refused, "%s may be only on %s, because other devices have only a part of the folder",
		report.Count(int(files), "file"), share.Escape(cmp.Or(device, "this device"))).
		WithKey("", share.Values{ValueSoleFiles: files}).
		WithHint("first run p2pshare sync --fetch with the path of the folder on a device that stays, or add --yes, or the field yes in the API")
}

func (s *syncServer) removeSyncedDevice(ctx context.Context, req SyncRequest) (api.Event, error) {
	if err := s.checkNoSoleFiles(ctx, req, req.Remove); err != nil {
		return nil, err
	}

	device, err := s.library.RemoveFromSync(ctx, req.Dir, req.Remove)
	if e := fault.Of(err); e != nil && (e.Kind == fault.KindNotFound || e.Kind == fault.KindNoSuchPeer) {
		return nil, e.WithHint("p2pshare sync lists the devices of each folder").OfKind("no_such_device")
	}
	if err != nil {
		return nil, err
	}
	f, err := s.library.DescribeSync(req.Dir)
	if err != nil {
		return nil, err
	}
	d := describeSynced(f, s.library, s.reach)
	d.Removed = &device
	return d, nil
}

// stopSyncing answers DELETE /sync.
func (s *syncServer) stopSyncing(r *http.Request, req SyncRequest) (api.Event, error) {
	if err := (SyncRequest{Dir: req.Dir}).checkFields(); err != nil {
		return nil, err
	}
	if err := s.checkNoSoleFiles(r.Context(), req, ""); err != nil {
		return nil, err
	}

	f, err := s.library.StopSync(r.Context(), req.Dir)
	if err != nil {
		return nil, err
	}
	f.Code, f.Expires = "", time.Time{} // the code has ended
	return describeSynced(f, s.library, s.reach), nil
}
