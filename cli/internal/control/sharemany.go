package control

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"rsc.io/qr"
)

// Many files, for example those of p2pshare add *.txt, are shared with one request. The peer reads several of
// them at the same time, and writes them to the catalog together.

const (
	// AddManyMax is the maximum number of paths in an AddManyRequest.
	AddManyMax = 1000

	// togetherSize is the maximum size of a file that is added together with others. Reading such a file
	// takes only a moment.
	togetherSize = 16 << 20
)

// AddManyRequest is the body of POST /shares/many. Each path is shared under its own name, with the same
// settings.
type AddManyRequest struct {
	Paths   []string    `json:"paths"`             // absolute paths of the files and directories to share, at most 1,000
	Hidden  bool        `json:"hidden,omitempty"`  // true: include files and directories whose names begin with a dot
	Exclude []string    `json:"exclude,omitempty"` // patterns of files and directories to leave out
	Scope   share.Scope `json:"scope,omitzero"`    // who may find and download the shares; left out: everybody
	To      []string    `json:"to,omitempty"`      // further peers that may download the shares, by petname, device name or peer ID; left out: only scope counts
	Note    string      `json:"note,omitempty"`    // description for other users, one line; all shares get the same
	Watch   bool        `json:"watch,omitempty"`   // true: when the files change, share the new version automatically
	// URL of the web page that opens the shares in any browser; empty: the one in the settings of this peer, if
	// there is one
	WebPage string `json:"web_page,omitempty"`

	AddTerms
}

func (r AddManyRequest) singlePathRequest(path string) AddRequest {
	return AddRequest{Path: path, Hidden: r.Hidden, Exclude: r.Exclude, Scope: r.Scope, To: r.To, Note: r.Note, Watch: r.Watch, WebPage: r.WebPage,
		AddTerms: r.AddTerms}
}

// AddOutcome is the result for one path. It has either Added or Error.
type AddOutcome struct {
	Path  string       `json:"path"`
	Added *Added       `json:"added,omitempty"` // the new share
	Error *fault.Error `json:"error,omitempty"` // reason why this path could not be shared; other paths are not affected
}

// AddedMany is the answer of POST /shares/many, or the last event of its stream.
type AddedMany struct {
	Count    int           `json:"count"`              // number of paths that are shared now
	Failed   int           `json:"failed"`             // number of paths that could not be shared
	Outcomes []*AddOutcome `json:"outcomes,omitempty"` // result for each path, in the order of the request; a stream sends separate lines instead
	api.Told
}

func (*AddOutcome) Event() string { return "outcome" }
func (*AddedMany) Event() string  { return "added_many" }

// addShares answers POST /shares/many. The outcomes are in the order of the paths.
func (s *shareServer) addShares(r *http.Request, req AddManyRequest, out *api.Stream) (api.Event, error) {
	if len(req.Paths) == 0 || len(req.Paths) > AddManyMax {
		return nil, fault.Errorf(fault.Usage, "%d paths, and from 1 to %d are taken", len(req.Paths), AddManyMax)
	}
	if i := slices.IndexFunc(req.Paths, func(p string) bool { return !filepath.IsAbs(p) }); i >= 0 {
		return nil, localfiles.RelativePathError(req.Paths[i])
	}
	terms, err := s.terms.checkTerms(req.AddTerms, req.Paths...)
	if err := cmp.Or(err, api.CheckPage(req.WebPage)); err != nil {
		return nil, err
	}
	if err := s.folder.Sync(req.Paths...); err != nil {
		return nil, err
	}
	scope, err := s.addNamedPeersToScope(r.Context(), req.Scope, req.To)
	if err != nil {
		return nil, err
	}
	req.Scope = scope
	req.To = nil
	req.AddTerms = terms.AddTerms
	out.Begin(api.ContentTypeLines)
	var done AddedMany
	took := func(path string, added *Added, err error) {
		if err != nil {
			done.Failed++
			out.SendLater(&AddOutcome{Path: path, Error: fault.Of(err)})
			return
		}
		done.Count++
		out.SendLater(&AddOutcome{Path: path, Added: added})
	}
	hasOwnOptions := func(path string) bool {
		o, kept, err := s.terms.applyTerms(terms, path, share.AddOptions{Scope: req.Scope})
		continuesOther := o.MovedFrom != "" || req.Continues != ""
		return kept != "" || err != nil || continuesOther || o.Area != terms.chooseArea(req.Scope)
	}
	for paths := req.Paths; len(paths) > 0 && r.Context().Err() == nil; {
		files := statLeadingSmallFiles(paths, hasOwnOptions)
		n := len(files)
		if n > 1 {
			s.addFilesTogether(r.Context(), req, terms.chooseArea(req.Scope), paths[:n], files, out, took)
		} else {
			added, err := s.sharePath(r.Context(), req.singlePathRequest(paths[0]), terms, out)
			out.AbortIfCutOff()
			took(paths[0], added, err)
		}
		out.Flush()
		paths = paths[max(n, 1):]
	}
	out.AbortIfCutOff()
	return &done, nil
}

// statLeadingSmallFiles returns the paths at the start of the list that can be added together. These are files of at
// most togetherSize bytes. Their names must differ, because a name that occurs twice has to refer to the later file.
// The map has the result of os.Lstat for each path, or nil if os.Lstat has failed.
func statLeadingSmallFiles(paths []string, hasOwnOptions func(path string) bool) map[string]fs.FileInfo {
	files := map[string]fs.FileInfo{}
	names := map[string]bool{}
	for _, path := range paths {
		name := share.Name(filepath.Base(path)).Lookup()
		info, err := os.Lstat(path)
		target := info
		if err == nil && !osfile.IsRegular(info) {
			target, err = os.Stat(path)
		}
		isSlow := err == nil && (!osfile.IsRegular(target) || target.Size() > togetherSize)
		if names[name] || isSlow || hasOwnOptions(path) {
			break
		}
		names[name] = true
		files[path] = info
	}
	return files
}

// addFilesTogether adds several files, and calls took(path, added, err) for each of them, in order. It ignores req.To, so the
// caller must have added those peers to req.Scope.
func (s *shareServer) addFilesTogether(ctx context.Context, req AddManyRequest, area share.Area, paths []string, files map[string]fs.FileInfo, out *api.Stream, took func(string, *Added, error)) {
	all := s.library.AddMany(ctx, paths, share.AddOptions{
		Hidden: req.Hidden, Exclude: req.Exclude, Scope: req.Scope, Term: req.term(), Area: area, Note: req.Note, Watch: req.Watch, Progress: skipProgressIfQuick(out.Progress),
		DropRestrictions: true, // none of these paths has one that must stay
		Lstat: func(path string) (fs.FileInfo, error) {
			if info := files[path]; info != nil {
				return info, nil
			}
			return os.Lstat(path)
		}})
	announced := slices.Repeat([]share.Announced{share.AnnouncedNone}, len(all))
	if s.stays.servesShares() {
		announced = s.library.AnnounceMany(ctx, all)
	}
	out.AbortIfCutOff()
	var link share.Link
	var reach share.LinkReach
	advised := false
	for i, o := range all {
		for _, m := range o.Messages {
			out.WarnMessage(m)
		}
		if o.Err != nil {
			took(paths[i], nil, o.Err)
			continue
		}
		if !advised {
			link, reach = s.awaitShareLink(ctx, o.Share) // all links contain the same addresses, so find them only once
			s.stays.recordReach(req.Command, reach)
			s.adviseIfUnreachable(o.Share, out)
			advised = true
		}
		link.ID = o.Share.ID
		link.Name = o.Share.Name
		link.Kind = o.Share.Kind
		took(paths[i], s.describeAdded(ctx, o.Share, announced[i], link, reach, req.WebPage), nil)
	}
}

// Linked is the answer of GET /link.
type Linked struct {
	Name share.Name `json:"name"`
	ID   content.ID `json:"id"`
	Link string     `json:"link"`

	WebLink string `json:"web_link,omitempty"` // link that opens the share in any browser; left out: none
	// where the link works: network (on the networks of this machine) or anywhere; left out: nowhere at the
	// moment
	Reach share.LinkReach `json:"reach,omitempty"`

	Obstacles []api.Obstacle `json:"obstacles,omitempty"` // why fewer people can reach this peer than its settings allow
}

func (s *shareServer) awaitShareLink(ctx context.Context, sh share.Share) (link share.Link, reach share.LinkReach) {
	if !s.stays.servesShares() || !s.library.StandingOf(sh).IsServed() {
		return s.library.Link(sh), ""
	}
	if !sh.Scope.LANOnly {
		s.reach.testBootstrapPeers(ctx)
	}
	return s.library.LinkWhenReachable(ctx, sh)
}

// getLink answers GET /link with the link to the share that the parameter "what" names.
func (s *shareServer) getLink(r *http.Request) (*Linked, error) {
	shares, err := s.library.Lookup(r.URL.Query().Get("what"))
	if err == nil && len(shares) == 0 {
		err = fault.Errorf(fault.NotFound, "that is not shared here").OfKind(fault.KindNotShared)
	}
	if err != nil {
		return nil, err
	}
	sh := shares[0]
	link, reach := s.awaitShareLink(r.Context(), sh)
	return &Linked{Name: sh.Name, ID: sh.ID, Link: link.String(), WebLink: s.links.ShareOnPage(sh, ""), Reach: reach,
		Obstacles: s.reach.findShareObstacles(r.Context(), sh, reach)}, nil
}

const (
	qrMax    = 1200 // maximum length in bytes of a text that phones can read from a screen
	qrMargin = 4    // in modules (the small squares), as ISO/IEC 18004 requires
)

// serveQR answers GET /qr with an SVG image of a text as a QR code.
func serveQR(w http.ResponseWriter, r *http.Request) {
	text := r.URL.Query().Get("text")
	if text == "" || len(text) > qrMax {
		api.WriteError(w, fault.Errorf(fault.Usage, "a text of 1 to %d bytes is needed", qrMax))
		return
	}
	code, err := qr.Encode(text, qr.L)
	if err != nil {
		api.WriteError(w, err)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "image/svg+xml")
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	fmt.Fprint(w, drawQR(code))
}

// drawQR returns the SVG image of a QR code. Each horizontal run of dark modules becomes one rectangle.
func drawQR(code *qr.Code) string {
	var b strings.Builder
	side := code.Size + 2*qrMargin
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" shape-rendering="crispEdges"><rect width="%d" height="%d" fill="#fff"/><path d="`,
		side, side, side, side)
	for y := range code.Size {
		for x := 0; x < code.Size; x++ {
			run := 0
			for x+run < code.Size && code.Black(x+run, y) {
				run++
			}
			if run > 0 {
				fmt.Fprintf(&b, "M%d %dh%dv1h-%dz", x+qrMargin, y+qrMargin, run, run)
				x += run
			}
		}
	}
	b.WriteString(`"/></svg>`)
	return b.String()
}
