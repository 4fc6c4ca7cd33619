package links

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed"
	"encoding/base64"
	"errors"
	"html/template"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/page"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/share"
	"rsc.io/qr"
)

// servedLink is a link that is being served. It is the HTTP handler of its listener.
type servedLink struct {
	req      ServeLinkRequest
	contents gateway.Config
	items    []share.Meant // the file or directory to serve, or all files and directories of an offer; empty: the link only receives files
	assumed  string        // see share.Meaning.Doubt
	machine  node.Machine  // nil: the real computer
	listener net.Listener
	host     string // the only host name that is accepted in requests
	Url      string // with the token
	token    string
	made     time.Time
	expires  time.Time                    // wall-clock time, which also advances while the machine sleeps
	told     func(*api.Received)          // called for each received file
	arrived  func()                       // the same, also for a detached link
	noSpace  func(from string, err error) // called for each file that does not fit on the disk
	stop     func()                       // ends the link early
	end      func()                       // removes the link's own record
	path     string                       // absolute path of the served file or directory; empty: it is on another peer, or there is none
	mux      http.ServeMux
	dav      func() *gateway.Gateway // answers programs
	uploads  programUploads

	local    *linkedPath // set together with path
	ofShare  bool        // the link serves a record of this peer, and ends with it
	unshared atomic.Bool // that share was removed
	area     share.Area  // the local networks in which the link was made

	sharePath string // set together with path if that is the path of a share, and not of the link's own record
	origins   originShares

	// Set only for the link of an offer; see offerlink.go.
	offer       string // ID of the offer; empty: this is a link of POST /serve-link
	text        string
	from        string // name of this peer on the page; may be empty
	taken       *linkLoads
	saving      sync.Mutex           // keeps the calls of saveGuests in order
	isRequest   bool                 // the offer is a request for files
	uploaded    UploadWatcher        // for a request
	listOffered func() []share.Meant // see newItemLister; may be nil
	// hashing is true until items and expires are known, because the files of the offer are still being hashed.
	hashing atomic.Bool

	mu       sync.Mutex
	webLink  string         // guarded by mu: the same file on the web page; empty: none
	files    int            // guarded by mu: number of files that were received or are arriving
	received int            // guarded by mu
	last     []ReceivedFile // guarded by mu: the last receivedMax files, newest last

	saved sync.Map // paths of received files, by the mark with which the web page identifies each file; see markMax
}

func (l *servedLink) servingEvent() *ServingLink {
	l.mu.Lock()
	defer l.mu.Unlock()
	line := &ServingLink{URL: l.Url, WebLink: l.webLink, Expires: l.expires.UTC().Truncate(time.Second), Receive: l.req.Receive, Received: l.received, Files: slices.Clone(l.last)}
	line.Share = l.sharePath
	if len(l.items) > 0 {
		line.Name = l.items[0].Name
		line.ID = l.items[0].ID
		line.Size = l.items[0].Size
	}
	return line
}

// policyLink is the content security policy of all responses, except pages that use contentSecurityPolicy.
const policyLink = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

//go:embed link.html
var linkPage string

// linkTemplate returns the template of the page. Browsers run only the script in this template, because
// contentSecurityPolicy contains its digest.
var linkTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New("link").Parse(linkPage)) })

func contentSecurityPolicy() string {
	policy := "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' data:; media-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; " +
		"frame-ancestors 'none'; script-src"
	for _, rest := range strings.Split(linkPage, "<script>")[1:] {
		script, _, _ := strings.Cut(rest, "</script>")
		sum := sha256.Sum256([]byte(script))
		policy += " 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return policy
}

func (l *servedLink) listenAndAddRoutes(address string, port int) error {
	addr, err := chooseListenAddr(l.machine, address)
	if err != nil {
		return err
	}
	l.listener, err = listenTCP(l.machine, netip.AddrPortFrom(addr, uint16(port)).String())
	if err != nil {
		return explainListenError(err, addr, port)
	}
	l.host = strings.TrimSuffix(l.listener.Addr().String(), ":80") // browsers omit port 80
	l.Url = "http://" + l.host + "/#" + l.token

	l.dav = sync.OnceValue(func() *gateway.Gateway { return l.newGateway("") })
	l.mux.HandleFunc("GET /{$}", l.servePage)
	l.mux.HandleFunc("POST /open", l.redeemToken)
	l.mux.HandleFunc("GET /file", l.requireCookie(l.requireUse(l.withActivity(l.serveItem))))
	l.mux.HandleFunc("GET /file/{n}", l.requireCookie(l.requireUse(l.withActivity(l.serveItem))))
	l.mux.HandleFunc("GET /all.zip", l.requireCookie(l.requireUse(l.withActivity(l.serveArchive))))
	l.mux.HandleFunc("GET /ui/{file}", l.requireCookie(gateway.ServeScript))
	l.mux.HandleFunc("GET /qr.png", l.requireCookie(l.serveQR))
	if l.offer != "" {
		l.mux.HandleFunc("GET /page", l.serveEncryptedDownloadPage)
	}
	if l.req.Receive != "" {
		l.mux.HandleFunc("POST /send", l.requireCookie(l.receiveForm))
		l.mux.HandleFunc("GET /takes", l.requireCookie(l.serveAcceptCheck))
		l.mux.HandleFunc("PUT /send", l.requireCookie(l.receiveRawFile))
	}
	return nil
}

func explainListenError(err error, addr netip.Addr, port int) error {
	switch {
	case errors.Is(err, errno.AddrInUse):
		return fault.Errorf(fault.Failed, "port %d of %s is taken by another program", port, addr).WithHint("choose another one").WithKey("error.port_taken", nil)
	case errors.Is(err, errno.Access):
		return fault.Errorf(fault.Refused, "port %d needs root or the right to bind it", port).WithHint("choose one from 1024 up")
	case errors.Is(err, errno.AddrNotAvail):
		return fault.Errorf(fault.Usage, "%s is not an address of this device", addr).WithKey("error.not_own_address", nil)
	}
	return err
}

func (l *servedLink) awaitEnd(ctx context.Context) {
	look := linkLook
	if l.ofShare || l.origins.exist() {
		look = shareLook
	}
	for left := l.timeLeft(); left > 0 && ctx.Err() == nil && !l.isUnshared(); left = l.timeLeft() {
		chans.Await(ctx, time.After(min(left, look)))
	}
}

// isUnshared reports whether the link's share was removed or narrowed, or is a download in which the user has restricted an entry.
// It stays true even if the user shares the file again.
func (l *servedLink) isUnshared() bool {
	if l.origins.haveEnded(share.RecordsOf(l.contents.Library)) {
		l.unshared.Store(true)
	}
	if l.ofShare && !l.unshared.Load() {
		library := l.contents.Library
		shares, err := l.findServedRecords()
		isWithheld := l.items[0].Kind == share.KindDir && slices.ContainsFunc(shares, library.WithholdsEntry)
		if isWithheld || errors.Is(err, share.ErrNotShared) {
			l.unshared.Store(true)
		}
	}
	return l.unshared.Load()
}

func (l *servedLink) findServedRecords() ([]share.Share, error) {
	if l.local == nil {
		return findShares(l.contents.Library, l.items[0].ID.String())
	}
	own, err := l.local.find()
	return []share.Share{own}, err
}

// isSuspended reports whether the device has left the networks of both the link and its share. It may have the same
// address in the new one.
func (l *servedLink) isSuspended() bool {
	library := l.contents.Library
	if !l.ofShare || !library.HasLeft(l.area) {
		return false
	}
	shares, err := library.Lookup(cmp.Or(l.path, l.items[0].ID.String()))
	return err != nil || slices.ContainsFunc(shares, func(s share.Share) bool { return library.HasLeft(s.Area) })
}

// listCurrentItems returns l.items, with the present version of a local path. Its earlier versions can't be served.
func (l *servedLink) listCurrentItems() []share.Meant {
	if l.listOffered != nil && !l.hashing.Load() {
		return l.listOffered()
	}
	if l.local != nil && l.items[0].Path == "" {
		if now, ok := l.local.findCurrent(); ok {
			return []share.Meant{share.NewMeant(l.items[0].Name, now.ID, now.Kind, now.Size)}
		}
	}
	return l.items
}

// timeLeft returns how long the link still works. The lifetime of an offer begins when its files are hashed.
func (l *servedLink) timeLeft() time.Duration {
	if l.hashing.Load() {
		return 365 * 24 * time.Hour
	}
	return time.Until(l.expires)
}

func (l *servedLink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !l.admitRequest(w, r) {
		return
	}
	if l.timeLeft() <= 0 { // the machine was asleep when the link expired
		l.respondWithNotice(w, r, http.StatusGone, "linkEnded", "askForAnother")
		return
	}
	if l.isUnshared() {
		l.respondEnded(w, r)
		return
	}
	if l.isSuspended() {
		http.Error(w, "p2pshare: this link is for another local network", http.StatusForbidden)
		return
	}

	defer context.AfterFunc(r.Context(), func() { l.cutIfTakenBack(r) })()
	if l.isFromProgram(r) {
		l.serveProgram(w, r)
		return
	}
	l.mux.ServeHTTP(w, r)
}

// cutIfTakenBack is called when the link ends during a request, which could otherwise go on for seconds. An offer may also end
// because this request has delivered it, and then the last bytes must still leave.
func (l *servedLink) cutIfTakenBack(r *http.Request) {
	isCancelled := func(o share.Offer) bool { return o.ID == l.offer && o.State == share.OfferEnded }
	if l.offer == "" || slices.ContainsFunc(l.contents.Library.Offers(), isCancelled) {
		api.CloseConnection(r)
	}
}

// admitRequest reports whether a request is allowed, and answers it if not. It refuses requests for other host
// names, to prevent DNS rebinding, and requests from pages of other origins.
func (l *servedLink) admitRequest(w http.ResponseWriter, r *http.Request) (admitted bool) {
	gateway.Seal(w.Header(), policyLink)
	w.Header().Set("Referrer-Policy", "same-origin") // without this header, browsers do not send the origin of a form
	w.Header().Set("Cache-Control", "no-store")
	origin := r.Header.Values("Origin")
	isForeign := len(origin) > 1 || (len(origin) == 1 && origin[0] != "http://"+l.host)
	needsOrigin := r.Method != http.MethodGet && r.Method != http.MethodHead && !l.isFromProgram(r)
	if !l.isOwnHost(r.Host) || isForeign || (needsOrigin && len(origin) == 0) {
		http.Error(w, "p2pshare: requests from elsewhere are refused", http.StatusForbidden)
		return false
	}
	return true
}

// isOwnHost reports whether a Host header has the link's IP address. It may lack the port, which wget2 1.99 never sends.
// That is safe, because DNS rebinding needs a name.
func (l *servedLink) isOwnHost(host string) bool {
	_, port, _ := net.SplitHostPort(l.host) // empty for port 80
	return strings.TrimSuffix(host, ":80") == l.host || host+":"+port == l.host
}

func equalSecrets(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// cutSecret returns the token or the code in a whole link, or in its part after #, where addresses may follow a code.
func cutSecret(typed string) string {
	secret, _, _ := strings.Cut(typed[strings.LastIndexByte(typed, '#')+1:], "/")
	return secret
}

func (l *servedLink) isToken(typed string) bool {
	return equalSecrets(strings.ToUpper(strings.Join(strings.Fields(typed), "")), l.token)
}

func remoteHost(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return host
}

// cookieName contains the port, because browsers send cookies to all ports of a host.
func (l *servedLink) cookieName() string {
	_, port, _ := net.SplitHostPort(l.host)
	return "p2pshare-link-" + cmp.Or(port, "80")
}

// cookieValue depends only on the token, so that a guest stays logged in when a later process serves the link. It does not reveal
// the token, which also decrypts the code of an offer.
func (l *servedLink) cookieValue() string {
	sum := sha256.Sum256([]byte("p2pshare/link-cookie/1\n" + l.token))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

func (l *servedLink) hasCookie(r *http.Request) bool {
	return slices.ContainsFunc(r.CookiesNamed(l.cookieName()), func(c *http.Cookie) bool { return equalSecrets(c.Value, l.cookieValue()) })
}

func (l *servedLink) requireCookie(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !l.hasCookie(r) {
			l.respondWithNotice(w, r, http.StatusUnauthorized, "openAgain", "mustBeComplete")
			return
		}
		h(w, r)
	}
}

// servePage answers with the page of the link. Without the cookie, it only has the form that opens the link.
func (l *servedLink) servePage(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", contentSecurityPolicy())
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if !l.hasCookie(r) {
		linkTemplate().Execute(w, l.openingView(r))
		return
	}
	l.requireUse(l.serveItemsPage)(w, r)
}

func (l *servedLink) serveItemsPage(w http.ResponseWriter, r *http.Request) {
	view := l.pageView(r)
	if view.Listing != nil {
		view.Listing.AllowScript(w.Header())
	}
	answer := func(w http.ResponseWriter) { linkTemplate().Execute(w, view) }
	if len(l.items) > 0 {
		answer(w)
		return
	}
	l.serveDownload(w, r, answer, recordTextDownload)
}

// recordTextDownload records a response with the text of an offer that has no files.
func recordTextDownload(g *linkLoad, sent sentRange, whole bool) {
	if whole && sent.confirmed {
		g.items[0].whole = true
	}
}

// withHashingNotice returns a handler that asks the browser to wait while the files of an offer are being hashed.
func (l *servedLink) withHashingNotice(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !l.hashing.Load() {
			h(w, r)
			return
		}
		w.Header().Set("Refresh", "2") // reload the page every two seconds
		w.Header().Set("Retry-After", "2")
		l.respondWithNotice(w, r, http.StatusServiceUnavailable, "notReady", "stillReading")
	}
}

// withActivity returns a handler that adds the bytes of files that h sends to the activity list. An offer has its own rows.
func (l *servedLink) withActivity(h http.HandlerFunc) http.HandlerFunc {
	if l.offer != "" || len(l.items) == 0 {
		return h
	}
	return func(w http.ResponseWriter, r *http.Request) {
		counted := &loadWriter{ResponseWriter: w}
		defer func() { // deferred because the gateway panics to abort a response
			isFile := w.Header().Get("Content-Disposition") != "" // and not the page of a directory
			if isFile && r.Method == http.MethodGet && counted.status < http.StatusMultipleChoices && counted.written > 0 {
				m := l.listCurrentItems()[0]
				l.contents.Library.RecordBrowserDownload(remoteHost(r), share.Share{Name: m.Name, Kind: m.Kind, Size: m.Size, Path: l.path}, counted.written)
			}
		}()
		h(counted, r)
	}
}

// serveEncryptedDownloadPage answers with the web page that downloads encrypted and verified data. It needs no cookie,
// because it is the same for everybody. It has its own security policy.
func (l *servedLink) serveEncryptedDownloadPage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Security-Policy", "frame-ancestors 'none'")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Write(page.HTML())
}

// redeemToken checks the token from the page's script or form, and sets the cookie.
func (l *servedLink) redeemToken(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 4096)
	code := cutSecret(r.PostFormValue("code"))
	if words, err := share.ParseCode(code); err == nil && l.listPagePeers() != "" { // that page proves the words, and wrong ones are counted
		words.Number = words.ShortNumber() // the page takes no more digits
		w.Header().Set("Location", "/page#"+words.String()+"/"+l.listPagePeers())
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	if !l.isToken(code) {
		l.respondWithNotice(w, r, http.StatusForbidden, "wrongCode", "goBack")
		return
	}
	http.SetCookie(w, &http.Cookie{Name: l.cookieName(), Value: l.cookieValue(), Path: "/", HttpOnly: true,
		SameSite: http.SameSiteStrictMode, MaxAge: int(l.timeLeft().Seconds()) + 1})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (l *servedLink) serveQR(w http.ResponseWriter, _ *http.Request) {
	code, err := qr.Encode(l.Url, qr.M)
	if err != nil {
		http.Error(w, "p2pshare: the QR code could not be made", http.StatusInternalServerError)
		return
	}
	code.Scale = 6
	w.Header().Set("Content-Type", "image/png")
	w.Write(code.PNG())
}

type servedLinks struct {
	mu   sync.Mutex
	list []*servedLink // guarded by mu, oldest first; at most LinksMax
}

func (ls *servedLinks) add(l *servedLink) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if len(ls.list) >= LinksMax {
		return fault.Errorf(fault.Refused, "%d links are served already", LinksMax).WithHint("stop one of them").WithKey("error.many_links", nil)
	}
	ls.list = append(ls.list, l)
	return nil
}

func (ls *servedLinks) removeLink(l *servedLink) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.list = slices.DeleteFunc(ls.list, func(x *servedLink) bool { return x == l })
}

func (ls *servedLinks) stopByURL(url string) (found bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for i, l := range ls.list {
		if equalSecrets(l.Url, url) {
			l.stop()
			ls.list = slices.Delete(ls.list, i, i+1)
			return true
		}
	}
	return false
}

// Lines returns the links that are served now, except those of offers, which GET /offers lists.
func (s *Server) Lines() []*ServingLink {
	s.served.mu.Lock()
	defer s.served.mu.Unlock()
	lines := []*ServingLink{}
	for _, l := range s.served.list {
		if l.offer == "" {
			lines = append(lines, l.servingEvent())
		}
	}
	return lines
}

// OfOffer returns the URL of an offer's link, with the token. It is empty if the offer has no link.
func (s *Server) OfOffer(id string) string {
	s.served.mu.Lock()
	defer s.served.mu.Unlock()
	for _, l := range s.served.list {
		if l.offer == id {
			return l.Url
		}
	}
	return ""
}
