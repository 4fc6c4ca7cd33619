package links

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"
)

// OpenOfferLink opens the link of an offer. The URL does not depend on the offer's code. The caller must
// always call s.RunLink, which serves the link while the offer is open and then closes the listener.
// OpenOfferLink returns an error if this machine has no private address. The offer then works without a link.
func (s *Server) OpenOfferLink(o OfferLink) (l *servedLink, err error) {
	l = s.newLink(o.Expires)
	l.items, l.text, l.from = withUniqueNames(o.Items), o.Text, s.Cfg.Alias()
	l.offer = o.Offer
	l.taken = newLinkLoads(max(1, len(o.Items)), o.Taken)
	port := 0
	if o.URL != "" {
		host, token, _ := strings.Cut(strings.TrimPrefix(o.URL, "http://"), "/#")
		at, err := netip.ParseAddrPort(host)
		if err != nil || len(token) != len(l.token) {
			return nil, fault.Errorf(fault.Usage, "that is not the link of an offer")
		}
		o.Address = at.Addr().String()
		port = int(at.Port())
		l.token = token
	}
	if err := l.listenAndAddRoutes(o.Address, port); err != nil {
		return nil, err
	}
	l.listener = &confirmingListener{l.listener, l.taken}
	if err := s.served.add(l); err != nil {
		l.listener.Close()
		return nil, err
	}
	return l, nil
}

// holdUse calls Library.AdmitGuest for the client of r. If the offer is busy or has ended, it responds with an error.
func (l *servedLink) holdUse(w http.ResponseWriter, r *http.Request) (release func(keep time.Duration), ok bool) {
	release, err := l.contents.Library.AdmitGuest(l.offer, remoteHost(r))
	switch {
	case errors.Is(err, share.ErrNotFound):
		l.respondEnded(w, r)
	case err != nil:
		w.Header().Set("Retry-After", "5")
		l.respondWithNotice(w, r, http.StatusServiceUnavailable, "linkInUse", "worksIfTheyStop")
	}
	return release, err == nil
}

// requireUse is like withHashingNotice, but also refuses a guest if others keep all uses of the offer. That guest can't even look.
func (l *servedLink) requireUse(h http.HandlerFunc) http.HandlerFunc {
	return l.withHashingNotice(func(w http.ResponseWriter, r *http.Request) {
		from, _ := netip.ParseAddrPort(r.RemoteAddr)
		isTaken := l.offer != "" && l.contents.Library.IsOfferUsedByOthers(l.offer, remoteHost(r))
		if isTaken && !l.taken.hasDownloadedAll(from.Addr()) {
			l.respondWithNotice(w, r, http.StatusGone, "linkUsed", "askForAnother")
			return
		}
		h(w, r)
	})
}

// withUniqueNames returns items with unique names. It adds numbers to names that occur more than once.
func withUniqueNames(items []share.Meant) []share.Meant {
	items = slices.Clone(items)
	numbers := map[share.Name]int{} // for each name in use, the last number that was added to it
	for i, m := range items {
		ext := path.Ext(string(m.Name))
		stem := strings.TrimSuffix(string(m.Name), ext)
		for numbers[items[i].Name] > 0 {
			numbers[m.Name]++
			items[i].Name = share.Name(fmt.Sprintf("%s (%d)%s", stem, numbers[m.Name], ext))
		}
		numbers[items[i].Name] = 1
	}
	return items
}

// serveItem serves an item by its number. /file serves the first one, which is the only item of most links.
func (l *servedLink) serveItem(w http.ResponseWriter, r *http.Request) {
	n := 0
	base := "/file"
	var err error
	if at := r.PathValue("n"); at != "" {
		n, err = strconv.Atoi(at)
		base += "/" + at
	}
	if err != nil || n < 0 || n >= len(l.items) {
		http.NotFound(w, r)
		return
	}
	item := l.listCurrentItems()[n]
	if entry, ok := l.newGateway(base).FindRequested(w, r, item); ok {
		l.serveEntry(w, r, base, gateway.Found{Position: n, Item: item, Path: r.URL.Query().Get("path"), Entry: entry})
	}
}

// serveEntry serves an item or an entry in it, and records the download. base is that of newGateway.
func (l *servedLink) serveEntry(w http.ResponseWriter, r *http.Request, base string, found gateway.Found) {
	n := found.Position
	m := found.Item
	q := r.URL.Query()
	isFile := false // as opposed to the page of a directory
	files := fileSizes{}
	size := int64(0)
	isWritten := false // also true for an archive that lacks files
	answer := func(w http.ResponseWriter) {
		c := l.configureGateway(base)
		c.Attach = !q.Has("look")
		c.Packed = func(_ string, file share.Entry) { files[path.Join(string(m.Name), string(file.Path))] = file.Size }
		gateway.New(c).AnswerFile(w, r, found.Entry)
		isFile = w.Header().Get("Accept-Ranges") == "bytes"
		size = readWholeSize(w.Header())
		isWritten = true
		l.reportMissingFiles(w, r)
	}
	noteLook := func(g *linkLoad, sent sentRange, _ bool) {
		g.hasLooked = true
		g.items[n].picked += sent.end - sent.first
	}
	noteDownload := func(g *linkLoad, sent sentRange, whole bool) {
		isArchive := q.Get("format") == "zip"
		isComplete := whole && sent.confirmed
		switch {
		case m.Kind != share.KindDir:
			g.items[n].addRange(sent, m.Size)
		case isComplete && isArchive && found.Path == "" && !q.Has("pick"):
			g.items[n].whole = true
		case sent.confirmed && (isFile || isArchive):
			g.items[n].picked += sent.end - sent.first
		}
		switch {
		case m.Kind != share.KindDir:
			if g.items[n].whole {
				g.addFiles(fileSizes{string(m.Name): m.Size})
			}
		case isArchive && isWritten && sent.confirmed:
			g.addFiles(files)
		case !isArchive && isFile:
			g.addRangeOfFile(path.Join(string(m.Name), found.Path), sent, size)
		}
	}
	switch {
	case l.taken == nil, gateway.WantsThumbnail(r):
		answer(w)
	case q.Has("look"): // the browser only displays the file, and must still be able to save it
		l.taken.serveAndRecord(w, r, answer, noteLook, func() {})
	case found.Entry.Kind == share.KindDir && q.Get("format") != "zip": // the page of a directory
		answer(w)
	default:
		l.serveDownload(w, r, answer, noteDownload)
	}
}

// readWholeSize returns the size of the file of which a response has all or a range.
func readWholeSize(h http.Header) int64 {
	_, whole, _ := strings.Cut(h.Get("Content-Range"), "/")
	size, _ := strconv.ParseInt(cmp.Or(whole, h.Get("Content-Length")), 10, 64) // the gateway knows the size of each file
	return size
}

// reportMissingFiles tells the sender of an offer if the response in w lacks files that were changed or deleted.
func (l *servedLink) reportMissingFiles(w http.ResponseWriter, r *http.Request) {
	if l.offer != "" && r.Method == http.MethodGet && w.Header().Get(gateway.HeaderMissing) != "" {
		l.contents.Library.OfferLacks(l.offer, remoteHost(r)) // the offer may have ended already
	}
}

// countFiles returns the number of files in all items, or 0 if a directory can't be read.
func (l *servedLink) countFiles(ctx context.Context) (count int) {
	for _, m := range l.listCurrentItems() {
		if m.Kind != share.KindDir {
			count++
			continue
		}
		for e, err := range l.contents.Library.ReadMeant(ctx, m, share.OpenOptions{}) {
			if err != nil {
				return 0
			} else if e.Kind != share.KindDir {
				count++
			}
		}
	}
	return count
}

func (l *servedLink) serveArchive(w http.ResponseWriter, r *http.Request) {
	name := share.Name("p2pshare " + l.made.Format("2006-01-02 15.04") + ".zip")
	files := fileSizes{}
	c := l.configureGateway("")
	c.Packed = func(name string, file share.Entry) { files[name] = file.Size }
	if l.isFromProgram(r) { // a browser shows the text on the page
		c.Message = l.text
	}
	isWritten := false // also true for an archive that lacks files
	answer := func(w http.ResponseWriter) {
		gateway.New(c).AnswerAll(w, r, name, l.listCurrentItems())
		isWritten = true
		l.reportMissingFiles(w, r)
	}
	l.serveDownload(w, r, answer, func(g *linkLoad, sent sentRange, whole bool) {
		if isWritten && sent.confirmed {
			g.addFiles(files)
		}
		picks, _ := gateway.ParsePicks(r) // they are valid, because the archive was sent
		for n := range g.items {
			g.items[n].whole = g.items[n].whole || (whole && sent.confirmed && picks.Includes(n))
		}
	})
}

// recordIncompleteDownloads adds to the activity list what browsers have downloaded of an offer without completing it.
func (l *servedLink) recordIncompleteDownloads() {
	if l.taken == nil || l.hashing.Load() {
		return
	}
	for n, m := range l.items {
		for from, bytes := range l.taken.countBytesOfIncomplete(n, m.Size) {
			l.contents.Library.RecordBrowserDownload(from.String(), share.Share{Name: m.Name, Kind: m.Kind, Size: m.Size}, bytes)
		}
	}
}

// newGateway serves the files of the link. The argument base is the beginning of the URLs in directory listings.
func (l *servedLink) newGateway(base string) *gateway.Gateway {
	return gateway.New(l.configureGateway(base))
}

func (l *servedLink) configureGateway(base string) gateway.Config {
	c := l.contents
	c.Made = l.made
	c.Base = base
	c.PagePolicy = contentSecurityPolicy()
	c.Scripts = true
	c.IsUnencrypted = true
	c.OnlyLocal = l.path != "" || l.offer != ""
	return c
}

const (
	// endedLife is how long the address of an ended offer still answers. People reload the page or return to
	// it, and would otherwise see a connection error.
	endedLife  = time.Hour
	endedConns = 64 // simultaneous connections per link
)

// AnswerEnded serves a notice at the addresses of ended offers and shares, until ctx ends.
func (s *Server) AnswerEnded(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(LinksMax)
	for {
		select {
		case l := <-s.ended:
			g.TryGo(func() error { return l.serveEndedNotice(ctx) })
		case <-ctx.Done():
			return g.Wait()
		}
	}
}

func (l *servedLink) serveEndedNotice(ctx context.Context) error {
	listener, err := listenTCP(l.machine, l.listener.Addr().String())
	if err != nil { // another program has the port now
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, endedLife)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	api.Serve(ctx, g, netutil.LimitListener(listener, endedConns), http.HandlerFunc(l.respondEnded))
	return g.Wait()
}

// respondEnded tells a browser that the offer or the share has ended. It names the sender only to a browser
// that has opened the link before.
func (l *servedLink) respondEnded(w http.ResponseWriter, r *http.Request) {
	if !l.admitRequest(w, r) {
		return
	}
	if l.unshared.Load() {
		l.respondWithNotice(w, r, http.StatusGone, "noLongerShared", "askForIt")
		return
	}
	if l.serveMessageAgain(w, r) {
		return
	}
	title := "linkEnded"
	notice := "askForAnother"
	from := escapeForPage(l.from)
	if l.hasCookie(r) {
		if at, err := netip.ParseAddrPort(r.RemoteAddr); err == nil && l.taken.hasDownloadedAll(at.Addr()) {
			title = "alreadyHave"
		}
		if from != "" {
			notice = "askSender"
		}
	}
	l.respondWithNotice(w, r, http.StatusGone, title, notice, "{name}", from)
}

// LinkOffered serves an offer to browsers at an IP address, until the offer or ctx ends. It returns the URL
// with the token immediately, and serves the link in goroutines of g. A browser that has downloaded
// everything counts as a receiver.
func (s *Server) LinkOffered(ctx context.Context, g *errgroup.Group, o share.Offer, address string) (string, error) {
	return s.serveOfferAsLink(ctx, g, o, OfferLink{Address: address})
}

// ReopenLink is like LinkOffered, but serves the offer at the URL that it had in an earlier process of this peer.
func (s *Server) ReopenLink(ctx context.Context, g *errgroup.Group, o share.Offer, url string) (string, error) {
	return s.serveOfferAsLink(ctx, g, o, OfferLink{URL: url})
}

// IsInUse reports whether a browser is connected to the link of an offer.
func (s *Server) IsInUse(id string) bool {
	s.served.mu.Lock()
	defer s.served.mu.Unlock()
	return slices.ContainsFunc(s.served.list, func(l *servedLink) bool { return l.offer == id && l.taken.hasConns() })
}

func (s *Server) serveOfferAsLink(ctx context.Context, g *errgroup.Group, o share.Offer, link OfferLink) (string, error) {
	var items []share.Meant
	var err error
	if o.Hashing {
		items = make([]share.Meant, o.Count) // the link replaces them when they are known
	} else {
		items, err = s.awaitOfferItems(ctx, o)
		if err != nil {
			return "", err
		}
	}
	link.Items = items
	link.Offer = o.ID
	link.Text = o.Text
	link.Expires = o.Expires
	link.Taken = func(from netip.Addr) {
		s.Cfg.Contents.Library.OfferLoaded(o.ID, from.String()) // ignore the error: the offer may have ended already
	}
	l, err := s.OpenOfferLink(link)
	if err != nil {
		return "", err
	}
	ctx, l.stop = context.WithCancel(ctx)
	l.isRequest = o.Receive
	l.listOffered = s.newItemLister(ctx, l, o)
	l.uploaded = func(name string, file *api.Received, err error) { s.reportUpload(o.ID, name, file, err) }
	l.taken.countFiles = sync.OnceValue(func() int { return l.countFiles(ctx) })
	l.taken.picked = func(from netip.Addr, picked share.OfferPick) {
		s.Cfg.Contents.Library.OfferPicked(o.ID, from.String(), picked) // the offer may have ended already
	}
	if o.Hashing {
		l.hashing.Store(true)
		g.Go(func() error {
			if items, err := s.awaitOfferItems(ctx, o); err == nil { // after an error the offer ends, and the link with it
				for _, now := range s.Cfg.Contents.Library.Offers() {
					if now.ID == o.ID {
						l.expires = now.Expires.Round(0)
					}
				}
				l.items = withUniqueNames(items)
				l.hashing.Store(false)
			}
			return nil
		})
	}
	g.Go(func() error {
		s.awaitOfferEnd(ctx, o.ID)
		l.stop()
		return nil
	})
	l.recallGuests()
	g.Go(func() error {
		var saving sync.WaitGroup
		saving.Go(func() { l.keepSavingGuests(ctx) })
		err := s.RunLink(ctx, l)
		saving.Wait()
		l.saveGuestsAtEnd()
		return err
	})
	return l.Url, nil
}

// newItemLister returns a function that lists the items of l, where those that the user has withdrawn have no ID. If the offer has
// recorded one of the directories again, its earlier listing no longer exists. The function then takes the listing that a receiver
// with the code would get.
func (s *Server) newItemLister(ctx context.Context, l *servedLink, o share.Offer) func() []share.Meant {
	var mu sync.Mutex
	var items []share.Meant // guarded by mu; callers keep it, so it is only replaced
	isGoneDir := func(m share.Meant) bool {
		if m.Kind != share.KindDir {
			return false
		}
		isShared, err := s.Cfg.Contents.Library.Shares(m.ID)
		return err == nil && !isShared
	}
	return func() []share.Meant {
		mu.Lock()
		defer mu.Unlock()
		if items == nil {
			items = l.items
		}
		for _, n := range s.Cfg.Contents.Library.WithdrawnItems(o.ID) {
			if !items[n].ID.IsZero() {
				items = slices.Clone(items)
				items[n] = share.NewMeant(items[n].Name, content.ID{}, share.KindFile, 0)
			}
		}
		if !slices.ContainsFunc(items, isGoneDir) {
			return items
		}
		current, _ := s.awaitOfferItems(ctx, o) // after an error, the guest is told that the directory is not found
		items = slices.Clone(items)
		for i, m := range current {
			if m.Kind == share.KindDir && items[i].Kind == share.KindDir {
				items[i] = share.NewMeant(items[i].Name, m.ID, m.Kind, m.Size)
			}
		}
		return items
	}
}

// awaitOfferItems returns the files and directories of an offer. If they are still being hashed, it waits.
func (s *Server) awaitOfferItems(ctx context.Context, o share.Offer) (items []share.Meant, err error) {
	offered, err := s.Cfg.Contents.Library.OfferedItems(ctx, o.ID)
	for _, item := range offered {
		items = append(items, share.NewMeant(item.Name, item.ID, item.Kind, item.Size))
	}
	return items, err
}

func (s *Server) awaitOfferEnd(ctx context.Context, id string) {
	for range retry.OnChange(ctx, s.Cfg.Contents.Library.OffersChanged) {
		if !slices.ContainsFunc(s.Cfg.Contents.Library.Offers(), func(o share.Offer) bool { return o.ID == id && o.State.Open() }) {
			return
		}
	}
}
