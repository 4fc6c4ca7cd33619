package links

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/fault"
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
// The root has the items of the link, or the entries of its only directory.

const programMethods = "OPTIONS, GET, HEAD, PROPFIND, PUT"

// isFromProgram reports whether a request is not from a browser. Browsers must never be asked for a password, because
// they would show a dialog, and later send the password also for pages of other sites.
func (l *servedLink) isFromProgram(r *http.Request) bool {
	if _, _, hasPassword := r.BasicAuth(); hasPassword {
		return true
	}
	agent := strings.ToLower(r.UserAgent())
	wantsPage := strings.Contains(r.Header.Get("Accept"), "text/html") && !strings.HasPrefix(agent, "wget")
	isBrowser := wantsPage || strings.HasPrefix(agent, "mozilla/")
	isFromPage := r.Header.Get("Origin") != "" || len(r.CookiesNamed(l.cookieName())) > 0
	return !isBrowser && !isFromPage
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
	switch r.Method {
	case http.MethodOptions:
		w.Header().Set("DAV", "1") // WebDAV class 1, without locks
		w.Header().Set("Allow", programMethods)
	case http.MethodGet, http.MethodHead:
		l.withHashingNotice(l.withActivity(l.serveByPath))(w, r)
	case "PROPFIND":
		l.withHashingNotice(l.serveListing)(w, r)
	case http.MethodPut:
		l.receiveFromProgram(w, r)
	default: // status 405 would tell the sender of MKCOL that the directory exists
		respondWithLine(w, http.StatusForbidden, "a link can't make folders, and can't change or delete files")
	}
}

// checkPassword reports whether a request has the right password, and answers it if not. A token has too many random bits
// to be guessed. The code of a request for files has few, so its guesses are counted.
func (l *servedLink) checkPassword(w http.ResponseWriter, r *http.Request) (isRight bool) {
	_, password, _ := r.BasicAuth()
	password = cutSecret(password)
	if !l.isRequest {
		isRight = l.isToken(password)
	} else if code, err := share.ParseCode(password); err == nil {
		if isRight, err = l.contents.Library.CheckRequestCode(l.offer, remoteHost(r), code); err != nil {
			respondWithError(w, err)
			return false
		}
	}
	if !isRight {
		w.Header().Set("WWW-Authenticate", `Basic realm="p2pshare: the password is the part of the link after #, up to a /"`)
		respondWithLine(w, http.StatusUnauthorized, "use the part of the link after # as the password, up to a / if it has one: "+l.describeCommand())
	}
	return isRight
}

// describeCommand returns the command for a client without the secret. It must not name the files.
func (l *servedLink) describeCommand() string {
	address := "http://x:SECRET@" + l.host + "/"
	if l.isRequest || l.offer == "" && len(l.items) == 0 {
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

// serveByPath answers like the route that a browser uses for the same file, so that the download counts in the same way.
func (l *servedLink) serveByPath(w http.ResponseWriter, r *http.Request) {
	at, items := strings.Trim(r.URL.Path, "/"), l.listCurrentItems()
	r = r.Clone(r.Context())
	r.URL.RawQuery = ""
	switch {
	case at == "" && len(items) == 0:
		l.serveText(w, r)
		return
	case at == "" && (len(items) > 1 || l.text != "" && !isFromPlayer(r)):
		l.serveArchive(w, r)
		return
	}
	n, inside, kind, err := l.findByPath(r, items, at)
	if err != nil {
		respondWithError(w, err)
		return
	}
	query := url.Values{"path": {inside}}
	if kind == share.KindDir {
		query.Set("format", "zip")
	} else if isFromPlayer(r) {
		query.Set("look", "")
	}
	r.URL.RawQuery = query.Encode()
	r.SetPathValue("n", strconv.Itoa(n))
	l.serveItem(w, r)
}

// findByPath returns the number of the item that has a path of the root, the path inside this item, and the kind of the
// entry there.
func (l *servedLink) findByPath(r *http.Request, items []share.Meant, at string) (n int, inside string, kind share.Kind, err error) {
	errNoFile := fault.Errorf(fault.NotFound, "the link has no such file")
	inside = at
	if isRoot := len(items) == 1 && (at == "" || items[0].Kind == share.KindDir); !isRoot {
		var name string
		name, inside, _ = strings.Cut(at, "/")
		if n = slices.IndexFunc(items, func(m share.Meant) bool { return string(m.Name) == name }); n < 0 {
			return 0, "", "", errNoFile
		}
	}
	m := items[n]
	if inside == "" {
		return n, "", m.Kind, nil
	}
	p, err := share.ParsePath(strings.TrimPrefix(string(m.Path)+"/"+inside, "/"))
	if err == nil {
		m, err = l.contents.Library.LookIn(r.Context(), m, p, share.OpenOptions{Peers: l.contents.Peers})
	}
	if errors.Is(err, share.ErrNotFound) {
		err = errNoFile
	}
	return n, string(p), m.Kind, err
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

// serveListing answers PROPFIND. A client also finds its own uploads, because rclone checks each one, and would repeat it.
func (l *servedLink) serveListing(w http.ResponseWriter, r *http.Request) {
	items := l.listCurrentItems()
	name := strings.Trim(r.URL.Path, "/")
	if own := l.uploads.list(remoteHost(r), name); len(own) > 0 && (name != "" || len(items) == 0) {
		items = own
	}
	l.tree().AnswerPropfind(w, r, items, l.made)
}
