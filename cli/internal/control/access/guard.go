package access

import (
	"mime"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// guard decides which requests reach the API. It must stop requests that a page of another site makes a
// browser send to a loopback address. A page at evil.example can post to 127.0.0.1, so the guard requires a
// secret in a header, a JSON content type and a matching Origin. The name evil.example can also resolve to
// 127.0.0.1 (DNS rebinding), so the guard checks the Host header. A server on another port of this machine
// receives our cookie, so the cookie opens none of the user's data: see Sessions.
type guard struct {
	// hosts are the accepted Host headers, "127.0.0.1:PORT" and "localhost:PORT". On the unix socket, hosts
	// is nil, and neither Host nor token is checked. Browsers can't reach the socket, and its file mode keeps
	// other users out.
	hosts []string
	// The field others has the additional Host headers that are accepted, for requests from other machines or
	// through a proxy.
	others otherHosts
	// token is the bearer token that TCP requests need, unless they belong to a session. cookie is the name of
	// the sessions' cookie.
	token    string
	cookie   string
	sessions *Sessions
	tries    tokenTries
	next     http.Handler
}

// GuardSocket returns the handler for the listener of ListenControl. It checks only the type and size of a request's body.
func GuardSocket(next http.Handler) http.Handler { return &guard{next: next} }

// GuardTCP returns the handler for the API's TCP listener l. It passes on only the requests that are allowed. names are the
// host names that the user has set, and cookie is the name of the sessions' cookie.
func GuardTCP(l net.Listener, names []string, token, cookie string, ss *Sessions, next http.Handler) http.Handler {
	return &guard{hosts: localHostHeaders(l), others: newOtherHosts(l, names), token: token, cookie: cookie, sessions: ss, next: next}
}

func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var own session
	inSession := false
	if g.sessions != nil {
		own, inSession = g.sessions.findByKeyOrPass(r, time.Now())
	}
	if e := g.checkRequest(r, inSession); e != nil {
		if e.status != http.StatusUnauthorized || !g.mayBeAnonymous(r) {
			e.answer(w, r)
			return
		}
		r = gateway.AsAnonymous(r, func(w http.ResponseWriter) { e.answer(w, r) })
	}
	if inSession && r.URL.Path != PathLogout { // the logout itself needs its answer
		var release func()
		r, release = own.abortAtEnd(r)
		defer release()
	}
	switch {
	case isUpload(r): // it has its own limit
	case r.URL.Path == PathLogin:
		r.Body = http.MaxBytesReader(w, r.Body, api.BodyMax)
	default:
		r.Body = http.MaxBytesReader(w, r.Body, api.RequestMax)
	}
	g.next.ServeHTTP(w, r)
}

// isFromBrowser reports whether a request opens a page, or comes from one. A browser that is asked for a password shows a dialog.
func isFromBrowser(r *http.Request) bool {
	isFromPage := r.Header.Get("Sec-Fetch-Site") != "" || r.Header.Get("Cookie") != "" || r.URL.Query().Has(gateway.PassParam)
	return isFromPage || gateway.WantsPage(r)
}

// refusal is an error with its own HTTP status, because invalid requests come from programs, whose developers
// look at the status first.
type refusal struct {
	*fault.Error
	status int
}

func (e *refusal) answer(w http.ResponseWriter, r *http.Request) {
	if e.status == http.StatusUnauthorized && (gateway.IsDrive(r) || (takesPassword(r) && !isFromBrowser(r))) {
		w.Header().Set("WWW-Authenticate", `Basic realm="p2pshare: the password is the API's token, as in api.token", charset="UTF-8"`)
	}
	api.WriteErrorStatus(w, e.status, e.Error)
}

// checkRequest returns nil if a request is allowed. inSession is true if it has the key or a pass of a session.
func (g *guard) checkRequest(r *http.Request, inSession bool) *refusal {
	if g.hosts != nil {
		if e := g.checkTCPRequest(r, inSession); e != nil {
			return e
		}
	}
	if (r.Method == http.MethodPost || (r.Method == http.MethodDelete && api.HasBody(r))) && !gateway.IsDrive(r) { // not for the WebDAV drive, which refuses these methods itself
		want := "application/json"
		if isUpload(r) {
			want = api.ContentTypeBytes
		}
		// Checking the content type also blocks requests from pages of other origins, because browsers do not
		// let these pages send such a type without the server's permission.
		kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
		if err != nil || kind != want {
			return &refusal{fault.Errorf(fault.Usage, "the content type must be %s", want), http.StatusUnsupportedMediaType}
		}
	}
	return nil
}

func isUpload(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == folder.PathUploads || r.URL.Path == folder.PathCompare)
}

// IsMutatingRequest reports whether the method of a request allows it to change something.
func IsMutatingRequest(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, "PROPFIND":
		return false
	}
	return true
}

func (g *guard) checkTCPRequest(r *http.Request, inSession bool) *refusal {
	if !slices.Contains(g.hosts, r.Host) && !g.others.acceptsHost(r.Host) {
		e := fault.Errorf(fault.Refused, "the Host header must be %s", strings.Join(g.hosts, " or "))
		if g.others.open {
			e = fault.Errorf(fault.Refused, "the Host header names no address of this device, and no name that is known to be its own").
				WithHint("call it by its address, or have the daemon know the name: --api-host NAME")
		}
		return &refusal{e, http.StatusMisdirectedRequest}
	}
	if !g.originAllowed(r) || !isFetchSiteAllowed(r) {
		return &refusal{fault.Errorf(fault.Refused, "requests from other origins are refused"), http.StatusForbidden}
	}
	switch {
	case inSession, needsNoToken(r):
		return nil
	case r.Method == http.MethodPost && r.URL.Path == PathLogin && authorizationValue(r, "Code ") != "": // the login checks the code
		return nil
	case isPagePart(r) && g.sessions != nil && g.sessions.FindCookie(r, g.cookie) != "":
		return nil
	}
	return g.checkToken(r)
}

func (g *guard) checkToken(r *http.Request) *refusal {
	token := requestToken(r)
	switch {
	case token == "" && r.URL.Query().Has(gateway.PassParam):
		return &refusal{fault.Errorf(fault.Refused, "this link has ended with its login").
			WithHint("open the file again from the web interface"), http.StatusUnauthorized}
	case token == "":
	case !g.tries.allowsAttemptFrom(r.RemoteAddr, time.Now()):
		return &refusal{fault.Errorf(fault.Refused, "too many wrong tokens came from this address").WithHint("wait a minute, and send the right one"), http.StatusTooManyRequests}
	case equalSecrets(token, g.token):
		return nil
	case !tokenForm().MatchString(g.token): // a token of 256 random bits can't be guessed, and needs no limit
		g.tries.recordWrongToken(r.RemoteAddr, token, time.Now())
	}
	return &refusal{fault.Errorf(fault.Refused, "a bearer token is needed").
		WithHint("send Authorization: Bearer with the text of %s in the home, or the token that the daemon was given; for a browser: p2pshare ui", TokenName), http.StatusUnauthorized}
}

// isPagePart reports whether a request is for something that the web interface loads without headers: its own files, and the
// QR code of a text. These are the same for every user.
func isPagePart(r *http.Request) bool {
	return !IsMutatingRequest(r) && (isPathBelow(r.URL.Path, "/ui/") || r.URL.Path == PathQR)
}

// needsNoToken reports whether a request is allowed without a token, such as that for the login page.
func needsNoToken(r *http.Request) bool {
	isDriveProbe := r.Method == http.MethodOptions // Windows sends no password with it; see gateway.IsDrive
	return r.URL.Path == "/" && (isDriveProbe || isLinkablePage(r))
}

// mayBeAnonymous reports whether a request without the token may get the content that is for anybody. That is only for clients
// on this machine, because such a request can make this peer download a file.
func (g *guard) mayBeAnonymous(r *http.Request) bool {
	mayBeProxy := isForwarded(r) || g.others.expectsProxy()
	isLocal := slices.Contains(g.hosts, r.Host) && isFromThisMachine(r) && !mayBeProxy
	return isLocal && isLinkablePage(r) && isPathBelow(r.URL.Path, "/b3/")
}

// isForwarded reports whether a request comes from a proxy, which may run on this machine while the client does not.
func isForwarded(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"},
		func(name string) bool { return r.Header.Get(name) != "" })
}

// isLinkablePage reports whether a request is for a page that plain links may open: the web interface, a file or
// a shared directory. Such a request can't change anything.
func isLinkablePage(r *http.Request) bool {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	return r.URL.Path == "/" || isContentPath(r.URL.Path)
}

// isContentPath reports whether a path leads to shared content, or to a file of this machine.
func isContentPath(path string) bool { return isPathBelow(path, "/b3/") || path == PathFile }

// isPathBelow reports whether a path begins with prefix, and does not leave it by "..".
func isPathBelow(path, prefix string) bool {
	return strings.HasPrefix(path, prefix) && !slices.Contains(strings.Split(path, "/"), "..")
}

// originAllowed returns false for requests from pages of other origins. Behind a proxy with TLS, this
// server's own origin begins with https. Its port may also differ from that in the Host header. So the
// browser's own verdict counts, or else a header of the proxy. Pages of other origins can set neither.
func (g *guard) originAllowed(r *http.Request) bool {
	origins := r.Header.Values("Origin")
	if len(origins) != 1 {
		return len(origins) == 0
	}
	if !slices.Contains(g.hosts, r.Host) {
		scheme := "http://"
		if r.Header.Get("X-Forwarded-Proto") == "https" {
			scheme = "https://"
		}
		return origins[0] == scheme+r.Host || r.Header.Get("Sec-Fetch-Site") == "same-origin"
	}
	origin, ok := strings.CutPrefix(origins[0], "http://")
	return ok && slices.Contains(g.hosts, origin)
}

// isFetchSiteAllowed checks the header Sec-Fetch-Site, in which browsers report where a request comes from. The
// value "none" means the user, for example the address bar or a bookmark. Pages on other sites or ports may
// only link to the pages of isLinkablePage. They must not show them in a frame or load them as images, because
// that could reveal which files are here. Programs and old browsers do not send the header. Browsers also
// omit it over plain HTTP to another machine.
func isFetchSiteAllowed(r *http.Request) bool {
	sites := r.Header.Values("Sec-Fetch-Site")
	switch {
	case len(sites) == 0:
		return true
	case len(sites) > 1:
		return false
	case sites[0] == "same-origin":
		return true
	case sites[0] == "none":
		return !IsMutatingRequest(r)
	}
	return isLinkablePage(r) && r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
}

// requestToken returns the token of a request, or "". File managers send the token as the password for the WebDAV
// drive, because they support only Basic authentication. A page of another origin can't make a browser send
// the password, because browsers send saved passwords only with requests from the same origin. Besides, the
// WebDAV drive is read-only.
func requestToken(r *http.Request) string {
	if _, password, ok := r.BasicAuth(); ok && takesPassword(r) {
		return password
	}
	return authorizationValue(r, "Bearer ")
}

// takesPassword reports whether a request only reads shared content, so that it may have the token as its password.
func takesPassword(r *http.Request) bool {
	isContent := isPathBelow(r.URL.Path, "/name/") || isPathBelow(r.URL.Path, "/b3/")
	return gateway.IsDrive(r) || (isContent && !IsMutatingRequest(r))
}

// authorizationValue returns the value of the header Authorization without the given scheme, or "" if the header has
// another scheme.
func authorizationValue(r *http.Request, scheme string) string {
	if text, ok := strings.CutPrefix(r.Header.Get("Authorization"), scheme); ok {
		return text
	}
	return ""
}

// GuardMetrics returns the handler for a listener that serves metrics without a token. Requests must name this machine, and
// must not come from a web page. names are the host names that the user has set.
func GuardMetrics(l net.Listener, names []string, next http.Handler) http.Handler {
	hosts := localHostHeaders(l)
	others := newOtherHosts(l, names)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Web pages must not read the metrics, for example by DNS rebinding. Monitoring programs may use any
		// DNS name of this machine. They are recognized because they do not send Accept-Language. A page can
		// make its browser send an empty value, but can't omit the header.
		_, browser := r.Header["Accept-Language"]
		named := slices.Contains(hosts, r.Host) || others.acceptsHost(r.Host) || (others.open && !browser)
		site := r.Header.Get("Sec-Fetch-Site")
		if !named || r.Header.Get("Origin") != "" || (site != "" && site != "none") {
			http.Error(w, "the Host header must be "+strings.Join(hosts, " or ")+", and no page may ask", http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}
