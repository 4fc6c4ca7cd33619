package control

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io/fs"
	"net"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/share"
)

// Content security policies. Pages may send requests only to this origin and run only our own scripts, and no
// other page may show them in a frame. The login page can be opened without a token, but can't load other
// files without one. So it contains its script and its style, which the policy allows by their digests.
const (
	webPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; media-src 'self' blob:; connect-src 'self'; " +
		"form-action 'none'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
	loginPolicy = "default-src 'none'; script-src '%s'; style-src '%s'; img-src data:; connect-src 'self'; " +
		"form-action 'none'; base-uri 'none'; frame-ancestors 'none'"
)

// webTypes has the content types of the web interface's files by extension, because the system's own table may
// differ.
var webTypes = map[string]string{".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml",
	".json": "application/json"}

// webInterface serves the files of the web interface, and the login page to browsers without a session.
type webInterface struct {
	files        fs.FS // see Config.Web
	listeners    *Listeners
	readAlias    func() string
	readLanguage func() string // returns the tag of the language that the user has chosen, or ""
}

func newWebInterface(files fs.FS, listeners *Listeners, settings *SettingsServer) *webInterface {
	return &webInterface{files: files, listeners: listeners, readAlias: settings.readAlias, readLanguage: settings.Language}
}

// serveOn adds / and /ui/ to mux. It panics if index.html or login.html is missing.
func (wi *webInterface) serveOn(mux *http.ServeMux) {
	index, login := wi.mustReadWebFile("index.html"), wi.mustReadWebFile("login.html")
	loginPage := sync.OnceValue(func() *template.Template { return template.Must(template.New("login").Parse(string(login))) })
	policy := fmt.Sprintf(loginPolicy, hashElementForCSP(login, "script"), hashElementForCSP(login, "style"))
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		// The web interface goes to /?login if it has the cookie, but no valid key.
		if cookie := wi.listeners.sessions.FindCookie(r, wi.listeners.cookieName()); cookie != "" && !r.URL.Query().Has("login") {
			if wi.listeners.sessions.RenewSessionIfDue(cookie, time.Now()) {
				http.SetCookie(w, wi.listeners.sessionCookie(cookie, int(access.SessionLife.Seconds())))
			}
			setWebHeaders(w.Header(), webPolicy)
			w.Write(wi.insertLanguages(index))
			return
		}
		setWebHeaders(w.Header(), policy)
		loginPage().Execute(w, &loginView{language.Of(r.Header.Get("Accept-Language")), wi.machineName(r)})
	})
	mux.HandleFunc("GET /ui/{file}", func(w http.ResponseWriter, r *http.Request) {
		name := r.PathValue("file")
		kind := webTypes[path.Ext(name)]
		data, _ := fs.ReadFile(wi.files, name) // nil if there is no such file
		if tag, ok := strings.CutSuffix(name, ".json"); ok {
			data = language.File(tag)
		}
		if data == nil || kind == "" {
			api.WriteError(w, fault.Errorf(fault.NotFound, "the page has no such file"))
			return
		}
		sum := sha256.Sum256(data)
		h := w.Header()
		h.Set("Content-Type", kind)
		h.Set("Cache-Control", "no-cache")
		h.Set("ETag", fmt.Sprintf(`"%x"`, sum[:16]))
		setWebHeaders(h, webPolicy)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
	})
}

type loginView struct {
	language.Texts
	Machine string
}

// machineName returns the name of this machine that users of other machines see.
func (wi *webInterface) machineName(r *http.Request) string {
	if wi.readAlias() != "" {
		return share.Escape(wi.readAlias())
	}
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		return r.Host
	}
	return host
}

func setWebHeaders(h http.Header, policy string) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

func (wi *webInterface) mustReadWebFile(name string) []byte {
	data, err := fs.ReadFile(wi.files, name)
	if err != nil {
		panic(err)
	}
	return data
}

// insertLanguages adds the language of the settings, and the names of all languages, to the first element of the web
// interface.
func (wi *webInterface) insertLanguages(index []byte) []byte {
	start := "<html "
	if tag := wi.readLanguage(); tag != "" && isSupportedLanguage(tag) {
		start += `data-language="` + tag + `" `
	}
	names, _ := json.Marshal(language.Names()) // can't fail: these are strings
	start += `data-languages="` + template.HTMLEscapeString(string(names)) + `" `
	return bytes.Replace(index, []byte("<html "), []byte(start), 1)
}

// hashElementForCSP returns the hash of the page's only <kind> element, in the format of a Content-Security-Policy.
func hashElementForCSP(page []byte, kind string) string {
	_, rest, _ := bytes.Cut(page, []byte("<"+kind+">"))
	text, _, ok := bytes.Cut(rest, []byte("</"+kind+">"))
	if !ok {
		panic("the page has no element " + kind)
	}
	sum := sha256.Sum256(text)
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// openAPIFile is the description of the API. A test writes it from a table of the operations and from the
// types of this package: go test ./cli/internal/control -run OpenAPI -update.
//
//go:embed openapi.json
var openAPIFile []byte

// openAPIServer is the placeholder in openAPIFile for the URL of this peer.
const openAPIServer = "http://127.0.0.1:4711"

// serveOpenAPI answers GET /openapi.json. It inserts the URL of this peer, so that generated clients connect to
// it.
func (s *Server) serveOpenAPI(w http.ResponseWriter, r *http.Request) {
	server := s.Listeners.URL()
	if _, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok { // over TCP, r.Host is the address by which the client reaches this peer
		server = "http://" + r.Host
	}
	text := openAPIFile
	if quoted, err := json.Marshal(server + api.ObjectPrefix); err == nil && server != "" {
		text = bytes.Replace(text, []byte(`"`+openAPIServer+api.ObjectPrefix+`"`), quoted, 1)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(text)
}

// SizeText formats a number of bytes for users, with up to three significant digits.
func SizeText(n int64) string { return gateway.SizeText(n) }
