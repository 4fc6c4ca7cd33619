package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// AddRequest is the body of POST /shares.
type AddRequest struct {
	Path    string      `json:"path"`              // absolute path of the file or directory to share
	Name    string      `json:"name,omitempty"`    // name of the share; empty: the last element of the path
	Hidden  bool        `json:"hidden,omitempty"`  // true: include files and directories whose names begin with a dot
	Exclude []string    `json:"exclude,omitempty"` // patterns of files and directories to leave out
	Scope   share.Scope `json:"scope,omitzero"`    // who may find and download the share; left out: everybody
	To      []string    `json:"to,omitempty"`      // further peers that may download the share, by petname, device name or peer ID; left out: only scope counts
	Mirrors []string    `json:"mirrors,omitempty"` // http:// or https:// URLs from which the same file can be downloaded, at most 4
	Note    string      `json:"note,omitempty"`    // description for other users, one line
	Watch   bool        `json:"watch,omitempty"`   // true: when the files change, share the new version automatically
	// URL of the web page that opens the share in any browser; empty: the one in the settings of this peer, if there
	// is one
	WebPage string `json:"web_page,omitempty"`
	// true: name, hidden, exclude, scope, mirrors, note and watch are those that the share in "continues" has now
	SameOptions bool `json:"same_options,omitempty"`

	AddTerms
}

// RemoveRequest is the body of DELETE /shares.
type RemoveRequest struct {
	What string `json:"what"` // name, ID, link or absolute path of the share
	// the text in "what" as an absolute path in the client's working directory. A share at that path wins over other meanings.
	Path string `json:"path,omitempty"`
}

// Added describes a new share.
type Added struct {
	Name  share.Name `json:"name"`
	ID    content.ID `json:"id"`
	Kind  share.Kind `json:"kind"`
	Size  int64      `json:"size"`  // bytes; for a directory, the total of its files
	Files int64      `json:"files"` // number of files; 1 for a file
	Link  string     `json:"link"`  // link with which other peers can download the share
	// flags that another device has to add to p2pshare to find the share by its name, such as --bootstrap with an address
	Flags []string `json:"flags,omitempty"`
	// link that opens the share in any browser; left out: none
	WebLink string `json:"web_link,omitempty"`
	// where the link works: network (on the networks of this machine) or anywhere; left out: nowhere at the
	// moment
	Reach     share.LinkReach `json:"reach,omitempty"`
	Announced share.Announced `json:"announced"`         // where other peers can find the share by its name
	Path      string          `json:"path"`              // absolute path of the file or directory
	Watched   bool            `json:"watched,omitempty"` // true: when the files change, the new version is shared automatically
	Scope     share.Scope     `json:"scope,omitzero"`    // who may find and download the share; left out: everybody

	// the files that a program is still writing; each is shared once more when it rests; untrusted text: escape it before showing
	Unfinished []string `json:"unfinished,omitempty"`

	Until    time.Time `json:"until,omitzero"`      // time at which the share is removed; left out: never
	HeldBack bool      `json:"held_back,omitempty"` // true: it belongs to a closed network that this peer is not in
	// true: the share ends with the command of the request; left out: it lasts until it is removed or expires
	EndsWithCommand bool `json:"ends_with_command,omitempty"`
	// true: although the reach is network, all devices of this peer's bootstrap peer can get it, also later ones from elsewhere
	ViaBootstrap bool `json:"via_bootstrap,omitempty"`
	// true: although the reach is network, the share is not limited to it, and is served to other networks as soon as possible
	GoesFar bool `json:"goes_far,omitempty"`
	// the share is for this network, but this machine can't tell that from other networks with these subnets; left out: it can
	AmbiguousSubnets []string `json:"ambiguous_subnets,omitempty"`
	// the share is for this network, which includes the tunnels with these subnets, because they are up now
	Tunnels []string `json:"tunnels,omitempty"`

	Obstacles []api.Obstacle `json:"obstacles,omitempty"` // why fewer people can reach this peer than its settings allow
	api.Problems
	api.Told
}

// Changed reports that a watched share was updated after its files had changed, or why it could not be
// updated.
type Changed struct {
	Name    share.Name `json:"name"`
	ID      content.ID `json:"id"`
	Was     content.ID `json:"was"` // ID of the earlier version
	Kind    share.Kind `json:"kind"`
	Size    int64      `json:"size"`              // bytes; for a directory, the total of its files
	Files   int64      `json:"files"`             // number of files in the new version
	Path    string     `json:"path"`              // absolute path of the file or directory
	Hashed  int64      `json:"hashed"`            // bytes that were read for the update
	Moved   int64      `json:"moved"`             // number of files that were only moved or renamed, and did not have to be read
	Problem string     `json:"problem,omitempty"` // reason why the earlier version is still shared; control characters are escaped
	api.Problems
}

// StateChanged reports that a share has ended, or that its files have changed although it is not watched.
type StateChanged struct {
	Name  share.Name `json:"name"`
	Path  string     `json:"path"`  // absolute path of the file or directory
	State string     `json:"state"` // shared, modified, missing, removed or expired

	api.Problems
}

func (*StateChanged) Event() string { return "state" }

// NewStateChanged returns the event for a result of share.Library.StateChanges.
func NewStateChanged(sh share.Share) *StateChanged {
	return &StateChanged{Name: sh.Name, Path: sh.Path, State: string(sh.State), Problems: api.ProblemsOf(sh)}
}

// Removed describes a share that has ended. Its files are not deleted.
type Removed struct {
	Name share.Name `json:"name"`
	ID   content.ID `json:"id"`
	Path string     `json:"path"` // absolute path of the file or directory

	Offers *OffersOfRemoved `json:"offers,omitempty"` // left out: no offer has ended, and none still has it
	// absolute paths of the shared directories that still have it; left out: there are none
	StillIn *[]string `json:"still_in,omitempty"`
}

// OffersOfRemoved has the IDs of the offers that included a removed share.
type OffersOfRemoved struct {
	Ended []string `json:"ended,omitempty"` // they have ended, because they have no other file
	Open  []string `json:"open,omitempty"`  // their receivers can still get it
}

func (*Added) Event() string   { return "added" }
func (*Removed) Event() string { return "removed" }
func (*Changed) Event() string { return "changed" }

func NewChanged(c share.Change) *Changed {
	e := &Changed{Name: c.Share.Name, ID: c.Share.ID, Was: c.Was, Kind: c.Share.Kind, Size: c.Share.Size - c.Share.LinkedSize,
		Files: c.Share.Files, Path: c.Share.Path, Hashed: c.Hashed, Moved: c.Moved, Problems: api.ProblemsOf(c.Share)}
	if c.Err != nil {
		e.Problem = fault.OneLine(c.Err.Error())
	}
	return e
}

// Listed is one line of GET /shares, which is a share, or of GET /entries, which is an entry of a directory.
type Listed struct {
	Name       string     `json:"name"` // name of the share; for an entry: its name without the directories above it
	ID         content.ID `json:"id"`   // ID of the content; only zeros for an empty directory
	Kind       share.Kind `json:"kind"`
	Size       int64      `json:"size"`              // bytes; for a directory, the total of its files
	Path       string     `json:"path"`              // for a share: absolute path on this machine; for an entry: path inside the directory
	State      string     `json:"state"`             // remote: this is an entry in another peer's directory; all other values: state of the share on this machine
	Files      int64      `json:"files,omitempty"`   // for a share: number of files; 1 for a file
	Executable bool       `json:"x,omitempty"`       // true: the file is executable
	Added      time.Time  `json:"added,omitzero"`    // time at which the share was added
	Mirrors    []string   `json:"mirrors,omitempty"` // for a share: URLs from which the same file can be downloaded
	Note       string     `json:"note,omitempty"`    // for a share: description for other users
	Watch      *Watch     `json:"watch,omitempty"`   // how the share is kept up to date; left out: the share is not watched

	Scope share.Scope `json:"scope,omitzero"` // for a share: who may find and download it; left out: everybody
	Kept  bool        `json:"kept,omitempty"` // true: no other peer can download the share, for example because its source allowed the download only for this peer
	// "offer", "link" or "pin" if the path is not shared, but such a command passes it on
	Owner string `json:"owner,omitempty"`
	// true: no other peer can download the share, because it belongs to a closed network that this peer is not in
	HeldBack bool `json:"held_back,omitempty"`
	// true: this is a download, which other peers get only by its ID or its exact name
	Download bool `json:"download,omitempty"`
	// true: the user has added this share, and so chooses its audience; left out: it is a download, or has an owner
	Own bool `json:"own,omitempty"`
	// for a followed directory: number of files that are missing here, or have not arrived; size then counts only what is here
	Lacking int64 `json:"lacking,omitempty"`
	// for a share: served; nearby (only on the local network, as its user was told); resting (it is for another local
	// network); paused; stopped (its command has ended); expired; held_back; or suspended (it is restricted under another path)
	Standing share.Standing `json:"standing,omitempty"`
	Until    time.Time      `json:"until,omitzero"` // time at which the share is removed; left out: never

	Unfinished []string `json:"unfinished,omitempty"` // for a share: as in Added

	Hidden  bool     `json:"hidden,omitempty"`  // for a shared directory: true if it includes hidden files
	Exclude []string `json:"exclude,omitempty"` // for a shared directory: patterns of files and directories that are left out

	// for the first entry: what was assumed about the request, such as for a short ID; control characters are escaped
	Assumed string `json:"assumed,omitempty"`
	// for the first entry of a pinned directory: which version is listed, as a line for the user
	Version string `json:"version,omitempty"`

	api.Problems // only for a share
}

// Watch describes how a watched share is kept up to date.
type Watch struct {
	Running bool      `json:"running"`           // true: this peer is watching the share now
	Events  bool      `json:"events"`            // true: the system reports changes immediately; false: changes are found by the next scan
	Dirs    int       `json:"dirs"`              // number of directories whose changes the system reports
	Scanned time.Time `json:"scanned,omitzero"`  // time at which the last scan ended; left out: none has ended
	Every   float64   `json:"every_s"`           // longest interval between two scans, in seconds
	Problem string    `json:"problem,omitempty"` // reason why the share can't be kept up to date; control characters are escaped

	ProblemKey string `json:"problem_key,omitempty"` // key of Problem, for programs that show their own messages
}

// shareServer adds, lists, changes and removes the shares of this peer. The library keeps their state.
type shareServer struct {
	node    *node.Node
	library *share.Library
	folder  *folder.Folder
	links   *links.Server  // makes the links for browsers
	offers  *offers.Server // finds the devices that a request names
	health  *health.Peer
	terms   *termsChecker
	reach   *reachChecker
	stays   *Stays
}

func (s *shareServer) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathShares, api.Runs(s.addShare)),
		api.On("POST", pathAddMany, api.Runs(s.addShares)).Listing("outcomes", "outcome"),
		api.On("GET", pathShares, api.Streams(s.listShares)).Listing("shares", ""),
		api.On("DELETE", pathShares, api.Runs(s.removeShare)).Listing("removed", "removed"),
		api.On("POST", pathAround, api.Runs(s.listSharedDirs)).Listing("dirs", ""),
		api.On("POST", pathAudience, api.Runs(s.changeAudience)),
		api.On("GET", pathReach, api.Objects(s.getReachQuestions)),
		api.On("POST", pathReach, api.Answers(s.answerReachQuestion)),
		api.On("GET", pathLink, api.Objects(s.getLink)),
	}
}

func (s *shareServer) addShare(r *http.Request, req AddRequest, out *api.Stream) (api.Event, error) {
	if !filepath.IsAbs(req.Path) {
		return nil, localfiles.RelativePathError(req.Path)
	}
	terms, err := s.terms.checkTerms(req.AddTerms, req.Path)
	if err := cmp.Or(err, api.CheckPage(req.WebPage)); err != nil {
		return nil, err
	}
	if req.SameOptions {
		req, err = s.takeOptionsOfContinued(req)
		if err != nil {
			return nil, err
		}
	}

	out.Begin(api.ContentTypeLines)
	return s.sharePath(r.Context(), req, terms, out)
}

// takeOptionsOfContinued returns req with the present options of the share that it continues.
func (s *shareServer) takeOptionsOfContinued(req AddRequest) (AddRequest, error) {
	old, err := share.RecordsOf(s.library).Find(report.Owner{}, req.Continues)
	if err != nil {
		return req, err
	}

	how, _ := s.library.AddOptionsOf(old.Path) // downloaded directories have none
	req.Name = string(old.Name)
	req.Scope = old.Scope
	req.Mirrors = old.Mirrors
	req.Note = old.Note
	req.Watch = old.Watched
	req.Hidden = how.Hidden
	req.Exclude = how.Exclude
	return req, nil
}

// After adding a directory with at least manyFiles files, the server immediately returns unused memory to the system. Go would
// keep that memory for minutes.
const manyFiles = 10_000

func (s *shareServer) sharePath(ctx context.Context, req AddRequest, terms checkedTerms, out *api.Stream) (*Added, error) {
	if err := s.folder.Sync(req.Path); err != nil {
		return nil, err
	}

	scope, err := s.addNamedPeersToScope(ctx, req.Scope, req.To)
	if err != nil {
		return nil, err
	}
	options, kept, err := s.terms.applyTerms(terms, req.Path, share.AddOptions{
		Name:        req.Name,
		Hidden:      req.Hidden,
		Exclude:     req.Exclude,
		Scope:       scope,
		Mirrors:     req.Mirrors,
		Note:        req.Note,
		Watch:       req.Watch,
		Progress:    skipProgressIfQuick(out.Progress),
		WarnMessage: out.WarnMessage,
	})
	if err != nil {
		return nil, err
	}

	added, err := s.library.Add(ctx, req.Path, options)
	if err != nil {
		return nil, err
	}
	if kept != "" && terms.OnlyUnnamed {
		values := share.Values{"name": share.Escape(string(added.Name)), "kept": kept}
		text := fmt.Sprintf("%s stays shared %s; drop_restrictions changes that", values["name"], kept)
		out.WarnMessage(share.Message{Text: text, Key: share.KeyKeptRestrictions, Values: values})
	}
	if added.Files >= manyFiles {
		defer debug.FreeOSMemory()
	}

	announced := share.AnnouncedNone
	if s.stays.servesShares() {
		announced = s.library.Announce(ctx, added)
	}

	link, reach := s.awaitShareLink(ctx, added)
	s.stays.recordReach(terms.Command, reach)
	s.adviseIfUnreachable(added, out)
	return s.describeAdded(ctx, added, announced, link, reach, req.WebPage), nil
}

// addNamedPeersToScope adds the peers that the user has named to those that may download a share.
func (s *shareServer) addNamedPeersToScope(ctx context.Context, scope share.Scope, named []string) (share.Scope, error) {
	people := scope.People()
	for _, name := range named {
		p, err := s.offers.FindDevice(ctx, name)
		if err != nil {
			return scope, err
		}
		people = append(people, p)
	}
	return scope.LimitTo(people...), nil
}

// adviseIfUnreachable sends notes to the user if other peers can't reach a new share.
func (s *shareServer) adviseIfUnreachable(added share.Share, out *api.Stream) {
	if added.Scope.LANOnly {
		return
	}
	if s.stays.servesShares() {
		if advice := s.reach.claimOneTimeLANAdvice("only this network can reach it; to go further, see p2pshare help networks"); advice != "" {
			out.Note(advice)
		}
	}
	for _, f := range s.health.FindFullRelays() {
		out.Note(f.Message + "; " + f.Remedy)
	}
}

func (s *shareServer) describeAdded(ctx context.Context, sh share.Share, announced share.Announced, link share.Link, reach share.LinkReach, webPage string) *Added {
	mayGoFar := reach == share.LinkNetwork && !sh.Scope.LANOnly && sh.Area.IsZero()
	return &Added{
		Name:             sh.Name,
		ID:               sh.ID,
		Kind:             sh.Kind,
		Size:             sh.Size - sh.LinkedSize,
		Files:            sh.Files,
		Flags:            s.reach.flagsToFindShare(sh),
		Announced:        announced,
		Link:             link.String(),
		Reach:            reach,
		Path:             sh.Path,
		Scope:            sh.Scope,
		Watched:          sh.Watched,
		Unfinished:       sh.Unfinished,
		Until:            sh.Term.Until,
		HeldBack:         sh.HeldBack != "",
		EndsWithCommand:  s.library.EndsWithCommands(sh),
		GoesFar:          mayGoFar,
		ViaBootstrap:     mayGoFar && s.node.HasNearBootstrapPeer(),
		AmbiguousSubnets: s.reach.formatSubnets(share.AmbiguousSubnets(sh.Area)),
		Tunnels:          s.reach.formatSubnets(s.reach.listIncludedTunnels(sh)),
		WebLink:          s.links.ShareOnPage(sh, webPage),
		Problems:         api.ProblemsOf(sh),
		Obstacles:        s.reach.findShareObstacles(ctx, sh, reach),
	}
}

// quickAdd is how long sharing a file may take before its progress is reported.
const quickAdd = 100 * time.Millisecond

// skipProgressIfQuick returns a function that calls tell, except for files that are shared too quickly for the user
// to read the progress.
func skipProgressIfQuick(tell func(share.Progress)) func(share.Progress) {
	began := time.Now()
	return func(p share.Progress) {
		if p.Done < p.Total || time.Since(began) > quickAdd {
			tell(p)
		}
	}
}

// listShares answers GET /shares. Its query selects a part of the list: see share.ListOptions.
func (s *shareServer) listShares(r *http.Request, out *api.Stream) error {
	query := r.URL.Query()
	part := strings.ToLower(query.Get("name"))
	o := share.ListOptions{Match: func(name share.Name, _ int64) bool { return strings.Contains(strings.ToLower(string(name)), part) }}
	o.Newest = api.QueryFlag(r, "newest")
	for name, n := range map[string]*int{"offset": &o.Offset, "limit": &o.Limit} {
		if text := query.Get(name); text != "" {
			value, err := strconv.ParseUint(text, 10, 31)
			if err != nil {
				return fault.Errorf(fault.Usage, "%s must be a number from 0 up", name)
			}
			*n = int(value)
		}
	}
	out.Begin(api.ContentTypeLines)
	followed := s.library.ExamineFollowed(r.Context())
	for sh, err := range s.library.ListPage(r.Context(), o) {
		if err != nil {
			return err
		}
		size, lacking := measureHere(sh, followed)
		var how share.AddOptions
		if sh.Kind == share.KindDir {
			how, _ = s.library.AddOptionsOf(sh.Path) // downloaded directories have none
		}
		err = out.SendLine(&Listed{Name: string(sh.Name), ID: sh.ID, Kind: sh.Kind, Size: size, Lacking: lacking,
			Path: sh.Path, State: string(sh.State), Files: sh.Files, Added: sh.Added, Mirrors: sh.Mirrors, Note: sh.Note, Unfinished: sh.Unfinished,
			Owner: string(sh.Owner.Kind), Watch: describeWatchState(s.library, sh), Scope: sh.Scope, Kept: s.library.Kept(sh.Scope), HeldBack: sh.HeldBack != "",
			Own: !sh.Download && s.library.IsPublisherOf(sh), Download: sh.Download, Standing: s.library.StandingOf(sh), Until: sh.Term.Until, Hidden: how.Hidden, Exclude: how.Exclude, Problems: api.ProblemsOf(sh)})
		out.AbortIfCutOff()
		if err != nil {
			return err
		}
	}
	return nil
}

func describeWatchState(library *share.Library, sh share.Share) *Watch {
	if !sh.Watched || library.HasEnded(sh) {
		return nil
	}
	w, running := library.Watching(sh.Path)
	key := ""
	if w.Err != nil {
		key = fault.Of(w.Err).PlainKey()
	} else if w.Problem != "" {
		key = "watch.scanning"
	}
	return &Watch{Running: running, Events: w.Events, Dirs: w.Dirs, Scanned: w.Scanned.UTC(), Every: api.Seconds(w.Every), Problem: w.Problem, ProblemKey: key}
}

func (s *shareServer) removeShare(r *http.Request, req RemoveRequest, out *api.Stream) (api.Event, error) {
	out.Begin(api.ContentTypeLines)
	shares, err := s.library.LookupTyped(req.What, req.Path)
	for _, sh := range shares {
		// The answer must be complete even if this peer stops, because a second request would find no share.
		removed, err := s.library.Remove(context.WithoutCancel(r.Context()), sh.Path)
		for _, sh := range removed {
			removed := &Removed{Name: sh.Name, ID: sh.ID, Path: sh.Path, Offers: s.withdrawFromOffers(r.Context(), sh)}
			if stillIn, _ := s.library.FoldersServing(sh.Path); len(stillIn) > 0 { // the removal has succeeded all the same
				removed.StillIn = &stillIn // a pointer keeps Removed comparable
			}
			out.Send(removed)
		}
		if err != nil && !errors.Is(err, share.ErrNotShared) { // another request may have removed it meanwhile
			return nil, err
		}
	}
	return nil, err
}

// withdrawFromOffers takes a removed share out of its offers if only their receivers could get it. A share for others is a separate
// decision of the user, so its offers keep it.
func (s *shareServer) withdrawFromOffers(ctx context.Context, removed share.Share) *OffersOfRemoved {
	library := s.library
	var ended, open []string
	for _, o := range library.OffersWith(removed.Path) {
		if o.ForLink { // a link ends with its share, and the user does not know this offer
			library.EndOffer(ctx, o.ID)
		} else if !library.Kept(removed.Scope) {
			open = append(open, o.ID)
		} else if hasEnded, err := library.WithdrawFromOffer(ctx, o.ID, removed.Path); err != nil {
			open = append(open, o.ID)
		} else if hasEnded {
			ended = append(ended, o.ID)
		}
	}
	if ended == nil && open == nil {
		return nil
	}
	return &OffersOfRemoved{Ended: ended, Open: open}
}
