package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

const (
	CodeLife    = time.Minute // how long a login code is valid
	codesMax    = 16          // maximum number of unused codes; a new one replaces the oldest
	sessionsMax = 64          // maximum number of sessions; a new one ends the oldest
	// SessionLife is how long a session lasts after the browser has last opened the web interface.
	SessionLife = 30 * 24 * time.Hour
)

// SessionsName is the file in the data directory with the active sessions, as a JSON array of session.
const SessionsName = "api.sessions"

// Sessions has the browsers that may use the API over TCP. A browser logs in with a one-time code. The
// command `p2pshare ui` requests the code on the unix socket, and puts it into the fragment of the web interface's
// URL. Browsers do not send the fragment to servers, so it appears in no log.
//
//	unix socket: POST sessions ──▶ code ──▶ page#code ──▶ POST login ──▶ cookie and key
//
// A session has three kinds of credentials:
//
//	cookie  loads the web interface, and opens none of the user's data. Browsers send cookies to all ports
//	        of a host, so every other web server on this machine can receive it.
//	key     opens the API. The web interface keeps it in localStorage, which only its own origin can read, and
//	        sends it as "Authorization: Session KEY".
//	pass    opens one file or directory. It is part of a link, because links can't have headers. The web interface
//	        computes it from the key: see passSubject.
//
// Sessions continue after a restart of the peer. The saved data is useless without the API's token, so a new
// token ends all sessions.
//
// The methods are safe for concurrent use.
type Sessions struct {
	mu    sync.Mutex
	codes []loginCode // guarded by mu, oldest first
	open  []session   // guarded by mu, oldest first
	token string      // the API's token
	path  string      // path of the file SessionsName; empty: sessions are not saved
}

// session is the login of one browser.
type session struct {
	Proof string    `json:"proof"` // keyed hash of the cookie, in hexadecimal
	Until time.Time `json:"until"` // time at which the session expires
	// Seed is the random text from which the key is derived. Sessions of earlier versions have none, and get
	// one at their next login. Their cookie must not be enough for that, because other servers may know it.
	Seed string `json:"seed,omitempty"`

	alive context.Context // ends with the session
	end   context.CancelFunc
}

// LoadFrom sets the data directory in which the sessions are saved, and loads the saved ones.
func (ss *Sessions) LoadFrom(home, token string) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.token = token
	ss.path = filepath.Join(home, SessionsName)
	ss.open, _ = osfile.LoadJSON[[]session](ss.path, api.BodyMax) // after an error, browsers have to log in again
	ss.open = ss.open[max(0, len(ss.open)-sessionsMax):]
	for i := range ss.open {
		ss.open[i].alive, ss.open[i].end = context.WithCancel(context.Background())
	}
}

// saveToDisk saves the sessions. It ignores errors, because the sessions are still valid in this run. The caller
// holds ss.mu.
func (ss *Sessions) saveToDisk() {
	if ss.path == "" {
		return
	}
	if line, err := json.Marshal(ss.open); err == nil {
		osfile.WriteFile(ss.path, append(line, '\n'))
	}
}

// cookieMAC returns the keyed hash that is saved instead of a cookie's value.
func (ss *Sessions) cookieMAC(cookie string) string {
	return hex.EncodeToString(computeMAC("p2pshare session\x00"+ss.token, []byte(cookie)))
}

func (ss *Sessions) deriveKey(s session) string {
	return hex.EncodeToString(computeMAC("p2pshare session key\x00"+ss.token, []byte(s.Seed)))
}

type loginCode struct {
	digest [sha256.Size]byte
	until  time.Time
}

func newSecret() string {
	var b [32]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// IssueLoginCode returns a code with which one browser can log in.
func (ss *Sessions) IssueLoginCode(now time.Time) string {
	text := newSecret()
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.codes = append(ss.codes, loginCode{sha256.Sum256([]byte(text)), now.Add(CodeLife)})
	ss.codes = ss.codes[max(0, len(ss.codes)-codesMax):]
	return text
}

// AdmitLogin reports whether a request has the API's token or a valid login code. The code is then used up.
func (ss *Sessions) AdmitLogin(r *http.Request, now time.Time) bool {
	hasToken := ss.token != "" && equalSecrets(authorizationValue(r, "Bearer "), ss.token)
	return hasToken || ss.redeemCode(authorizationValue(r, "Code "), now)
}

// redeemCode reports whether a login code is valid. A code works only once.
//
// It compares digests of codes, so that the time it takes reveals nothing about them.
func (ss *Sessions) redeemCode(text string, now time.Time) bool {
	digest := sha256.Sum256([]byte(text))
	ss.mu.Lock()
	defer ss.mu.Unlock()
	i := slices.IndexFunc(ss.codes, func(c loginCode) bool { return c.digest == digest })
	if i < 0 {
		return false
	}
	until := ss.codes[i].until
	ss.codes = slices.Delete(ss.codes, i, i+1)
	return !now.After(until)
}

// LogIn returns the cookie and the key for a browser that has shown a code or the token. If oldCookie belongs to
// a session, the browser keeps that session, so that one logout ends everything that it has opened.
func (ss *Sessions) LogIn(oldCookie string, now time.Time) (cookie, key string) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	cookie = oldCookie
	i := ss.findSessionIndex(cookie, now)
	if i < 0 {
		cookie = newSecret()
		i = ss.addSession(cookie)
	}
	s := &ss.open[i]
	s.Seed = cmp.Or(s.Seed, newSecret())
	s.Until = now.Add(SessionLife)
	ss.saveToDisk()
	return cookie, ss.deriveKey(*s)
}

// addSession returns the index of a new session. The caller holds ss.mu.
func (ss *Sessions) addSession(cookie string) int {
	if len(ss.open) == sessionsMax {
		ss.open[0].end()
		ss.open = ss.open[1:]
	}
	s := session{Proof: ss.cookieMAC(cookie)}
	s.alive, s.end = context.WithCancel(context.Background())
	ss.open = append(ss.open, s)
	return len(ss.open) - 1
}

// findSessionIndex returns the index of the session with this cookie, or -1. The caller holds ss.mu.
func (ss *Sessions) findSessionIndex(cookie string, now time.Time) int {
	proof := ss.cookieMAC(cookie)
	return slices.IndexFunc(ss.open, func(s session) bool { return equalSecrets(s.Proof, proof) && now.Before(s.Until) })
}

// RenewSessionIfDue extends the session with this cookie until SessionLife from now. It does so at most once a day, and
// reports whether it did.
func (ss *Sessions) RenewSessionIfDue(cookie string, now time.Time) (renewed bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	i := ss.findSessionIndex(cookie, now)
	if i < 0 || ss.open[i].Until.Sub(now) > SessionLife-24*time.Hour {
		return false
	}
	ss.open[i].Until = now.Add(SessionLife)
	ss.saveToDisk()
	return true
}

// FindCookie returns the value of the request's session cookie, or "" if it has no valid one. It checks all cookies with
// this name, because a server on another port can set some, too.
func (ss *Sessions) FindCookie(r *http.Request, name string) string {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, c := range r.CookiesNamed(name) {
		if ss.findSessionIndex(c.Value, time.Now()) >= 0 {
			return c.Value
		}
	}
	return ""
}

// findByKeyOrPass returns the session of a request, which shows either the session's key or its pass for the requested file.
func (ss *Sessions) findByKeyOrPass(r *http.Request, now time.Time) (_ session, ok bool) {
	shown := authorizationValue(r, "Session ")
	subject := ""
	if shown == "" {
		subject = passSubject(r)
		if subject == "" {
			return session{}, false
		}
		shown = r.URL.Query().Get(gateway.PassParam)
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.open {
		want := ss.deriveKey(s)
		if subject != "" {
			want = computePass(want, subject)
		}
		if s.Seed != "" && equalSecrets(shown, want) && now.Before(s.Until) {
			return s, true
		}
	}
	return session{}, false
}

// passSubject returns what the pass of a request must be made for: "b3:HASH" for shared content and everything inside it, or
// "file:PATH" for a file of this machine. It returns "" for all other requests, which no pass opens.
func passSubject(r *http.Request) string {
	switch {
	case !isLinkablePage(r) || r.URL.Path == "/":
		return ""
	case r.URL.Path == PathFile:
		return "file:" + r.URL.Query().Get("path")
	}
	hash, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/b3/"), "/")
	return "b3:" + hash
}

// computePass returns the pass for a subject. The web interface computes the same in session.js.
func computePass(key, subject string) string {
	return hex.EncodeToString(computeMAC(key, []byte(subject)))
}

// LogOut ends the session of the request's key, and that of its cookie.
func (ss *Sessions) LogOut(r *http.Request, cookieName string) {
	if own, ok := ss.findByKeyOrPass(r, time.Now()); ok {
		ss.endSession(own.Proof)
	}
	ss.endSession(ss.cookieMAC(ss.FindCookie(r, cookieName)))
}

// endSession ends the session with this proof, if there is one.
func (ss *Sessions) endSession(proof string) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if i := slices.IndexFunc(ss.open, func(s session) bool { return s.Proof == proof }); i >= 0 {
		ss.open[i].end()
		ss.open = slices.Delete(ss.open, i, i+1)
		ss.saveToDisk()
	}
}

// abortAtEnd closes the connection of a request when the session ends or expires. Cancelling the request's context would not
// stop a handler that copies a file. It does stop the events, whose answer can then end without an error in the browser. The
// caller passes the returned request to the handler, and then calls release.
func (s session) abortAtEnd(r *http.Request) (_ *http.Request, release func()) {
	alive, cancel := context.WithDeadline(s.alive, s.Until)
	ctx, abort := context.WithCancel(r.Context())
	stop := context.AfterFunc(alive, func() {
		abort()
		if r.URL.Path != PathEvents {
			api.CloseConnection(r)
		}
	})
	return r.WithContext(ctx), func() { stop(); cancel(); abort() }
}

// equalSecrets compares secrets in constant time.
func equalSecrets(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }
