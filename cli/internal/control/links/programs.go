package links

import (
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// Programs such as curl, wget, players and WebDAV clients send the secret of a link as their HTTP password. They see
// the files by name:
//
//	GET /          the only file, the text, or everything as a ZIP archive
//	GET /PATH      a file, or a directory as a ZIP archive
//	PROPFIND /PATH a listing
//	PUT /NAME      an upload; see programuploads.go
//
// The root has the items of the link, or the entries of its only directory. Package gateway has the paths, limits and lookups.

// isFromProgram reports whether a request needs the password. The page and its requests must never be asked for one, because the
// browser would show a dialog, and later send the password also for pages of other sites. The User-Agent does not count, because
// KDE and PowerShell also call themselves Mozilla.
func (l *servedLink) isFromProgram(r *http.Request) bool {
	_, _, hasPassword := r.BasicAuth()
	if hasPassword || r.Method == "PROPFIND" || r.Method == http.MethodOptions {
		return true
	}
	_, route := l.mux.Handler(r)
	opensPage := route != "" && gateway.WantsPage(r)
	return !opensPage && !l.isFromPage(r)
}

// isFromPage reports whether a request has one of the headers that a browser adds for a page that is open.
func (l *servedLink) isFromPage(r *http.Request) bool {
	hasOwnReferer := strings.HasPrefix(r.Referer(), "http://"+l.host+"/")
	namesOrigin := r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != ""
	return hasOwnReferer || namesOrigin || len(r.CookiesNamed(l.cookieName())) > 0
}

// isFromPlayer reports whether a request is from a media player. Playing does not use up a link, as in a browser, because
// a player that has read the whole file may still seek back.
func isFromPlayer(r *http.Request) bool {
	agent := strings.ToLower(r.UserAgent())
	isAgent := func(name string) bool { return strings.Contains(agent, name) }
	return r.Header.Get("Icy-Metadata") != "" || slices.ContainsFunc([]string{"lavf", "vlc", "mpv", "kodi", "gstreamer", "coremedia"}, isAgent)
}

func respondWithLine(w http.ResponseWriter, status int, text string) {
	http.Error(w, "p2pshare: "+text, status)
}

func respondWithError(w http.ResponseWriter, err error) {
	respondWithLine(w, fault.Of(err).Code.Status(), fault.OneLine(fault.Of(err).Message))
}

func (l *servedLink) serveProgram(w http.ResponseWriter, r *http.Request) {
	if !l.checkPassword(w, r) {
		return
	}
	l.requireUse(l.serveDAV)(w, r)
}

func (l *servedLink) serveDAV(w http.ResponseWriter, r *http.Request) {
	l.dav().AnswerDAV(w, r, gateway.Tree{
		Items:        func(at string) []share.Meant { return l.listItemsFor(r, at) },
		DownloadRoot: l.serveRoot,
		Download:     l.serveFound,
		Upload:       l.receiveFromProgram,
	})
}

// checkPassword reports whether a request has the right password, and answers it if not. A token has too many random bits
// to be guessed. The code of a request for files has few, so its guesses are counted.
func (l *servedLink) checkPassword(w http.ResponseWriter, r *http.Request) (isRight bool) {
	_, password, _ := r.BasicAuth()
	password = cutSecret(password)
	if !l.isRequest {
		isRight = l.isToken(password)
	} else if code, err := share.ParseCode(password); err == nil {
		isRight, err = l.contents.Library.CheckRequestCode(l.offer, remoteHost(r), code)
		if err != nil {
			respondWithError(w, err)
			return false
		}
	}
	if !isRight {
		w.Header().Set("WWW-Authenticate", `Basic realm="p2pshare: the password is `+l.describePassword()+`"`)
		respondWithLine(w, http.StatusUnauthorized, "the password is "+l.describePassword()+"; put it in place of SECRET: "+l.describeCommand())
	}
	return isRight
}

func (l *servedLink) describePassword() string {
	if l.isRequest {
		return "the number and the three words after # in the link"
	}
	return "the text after # in the link"
}

// describeCommand returns the command for a client without the secret. It must not name the files.
func (l *servedLink) describeCommand() string {
	address := "http://x:SECRET@" + l.host + "/"
	if l.isRequest || (l.offer == "" && len(l.items) == 0) {
		return "curl -fT FILE " + address
	}
	return "curl -fOJ " + address
}

// CurlCommand returns the command that downloads from a link, or uploads to it if it serves nothing.
func (e *ServingLink) CurlCommand() string {
	host, token, _ := strings.Cut(strings.TrimPrefix(e.URL, "http://"), "/#")
	address := "http://x:" + token + "@" + host + "/"
	if e.ID.IsZero() {
		return "curl -fT FILE " + address
	}
	return "curl -fOJ " + address
}

// serveRoot answers with the only item, the text, or everything as an archive.
func (l *servedLink) serveRoot(w http.ResponseWriter, r *http.Request) {
	items := l.listCurrentItems()
	switch {
	case len(items) == 0:
		l.serveText(w, r)
	case len(items) > 1 || (l.text != "" && !isFromPlayer(r)):
		l.withActivity(l.serveArchive)(w, withQuery(r, nil))
	default:
		l.serveFound(w, r, gateway.Found{Item: items[0], Entry: items[0]})
	}
}

// serveFound answers like the route that a browser uses for the same file, so that the download counts in the same way.
func (l *servedLink) serveFound(w http.ResponseWriter, r *http.Request, found gateway.Found) {
	query := url.Values{}
	if found.Entry.Kind == share.KindDir {
		query.Set("format", "zip")
	} else if isFromPlayer(r) {
		query.Set("look", "")
	}
	serve := func(w http.ResponseWriter, r *http.Request) { l.serveEntry(w, r, "", found) }
	l.withActivity(serve)(w, withQuery(r, query))
}

func withQuery(r *http.Request, query url.Values) *http.Request {
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}

// serveText answers with the text of an offer that has no files.
func (l *servedLink) serveText(w http.ResponseWriter, r *http.Request) {
	if l.text == "" {
		respondWithLine(w, http.StatusNotFound, "this link only receives files: "+l.describeCommand())
		return
	}
	l.serveDownload(w, r, func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Content-Disposition", `inline; filename="message.txt"`)
		io.WriteString(w, l.text)
	}, recordTextDownload)
}

// listItemsFor returns the items in which a request looks up its path. PROPFIND also finds the client's own uploads, because rclone
// checks each one, and would repeat it.
func (l *servedLink) listItemsFor(r *http.Request, at string) []share.Meant {
	items := l.listCurrentItems()
	listsItems := at == "" && len(items) > 0
	if r.Method != "PROPFIND" || listsItems {
		return items
	}
	if own := l.uploads.list(remoteHost(r), at); len(own) > 0 {
		return own
	}
	return items
}
