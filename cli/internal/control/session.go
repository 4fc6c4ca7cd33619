package control

import (
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// SessionRequest is the body of POST /sessions, of POST /login and of POST /logout.
type SessionRequest struct{}

// Session has a link with which one browser can log in to the web interface.
type Session struct {
	URL        string  `json:"url"`                   // address of the web interface with a login code, which works once
	NetworkURL string  `json:"network_url,omitempty"` // same as URL, for other machines on the local network; left out: they can't reach the API
	Expires    float64 `json:"expires_s"`             // seconds until the login code expires
}

// issueLoginURL returns the address of the web interface with a new login code.
func (l *Listeners) issueLoginURL() (string, error) {
	if l.tcp == nil {
		return "", fault.Errorf(fault.Refused, "this device has no page: it ends with its command").WithHint("p2pshare daemon")
	}
	return l.URL() + "/#" + l.sessions.IssueLoginCode(time.Now()), nil
}

// createLoginURL answers POST /sessions.
func (l *Listeners) createLoginURL(*http.Request, SessionRequest) (api.Event, error) {
	url, err := l.issueLoginURL()
	if err != nil {
		return nil, err
	}
	session := &Session{URL: url, Expires: access.CodeLife.Seconds()}
	if network := l.NetworkURL(); network != "" && network != l.URL() {
		session.NetworkURL = network + url[len(l.URL()):]
	}
	return session, nil
}

// LoggedIn is the answer of POST /login and POST /logout.
type LoggedIn struct {
	In  bool   `json:"in"`            // true: the browser is logged in
	Key string `json:"key,omitempty"` // secret for the header "Authorization: Session KEY"; left out: the browser is logged out
}

func (*Session) Event() string  { return "session" }
func (*LoggedIn) Event() string { return "login" }

// serveLogin answers POST /login. The header Authorization has a login code, or the API's token for users of other
// machines, who may have no code.
func (l *Listeners) serveLogin(w http.ResponseWriter, r *http.Request) {
	if _, ok := api.Decode[SessionRequest](w, r); !ok {
		return
	}
	if !l.sessions.AdmitLogin(r, time.Now()) {
		api.WriteErrorStatus(w, http.StatusUnauthorized, errLogin)
		return
	}
	cookie, key := l.sessions.LogIn(l.sessions.FindCookie(r, l.cookieName()), time.Now())
	http.SetCookie(w, l.sessionCookie(cookie, int(access.SessionLife.Seconds())))
	api.NewStream(w, r, api.ContentTypeLines).Send(&LoggedIn{In: true, Key: key})
}

var errLogin = fault.Errorf(fault.Refused, "the login code is invalid or has expired").WithHint("p2pshare ui opens the page with another one")

// serveLogout answers POST /logout. It ends the session of the request's key, and that of its cookie.
func (l *Listeners) serveLogout(w http.ResponseWriter, r *http.Request) {
	if _, ok := api.Decode[SessionRequest](w, r); !ok {
		return
	}
	if l.tcp != nil {
		l.sessions.LogOut(r, l.cookieName())
		http.SetCookie(w, l.sessionCookie("", -1))
	}
	api.NewStream(w, r, api.ContentTypeLines).Send(&LoggedIn{})
}

// cookieName returns the name of the session cookie. It contains the port, so that the cookies of two peers on one
// machine do not replace each other. If the API has no TCP listener, no such cookie is ever set.
func (l *Listeners) cookieName() string {
	if l.tcp == nil {
		return "none"
	}
	return fmt.Sprintf("p2pshare-%d", l.tcp.Addr().(*net.TCPAddr).Port)
}

// sessionCookie returns a session cookie. If lifeSeconds is -1, the browser deletes the cookie. The cookie does not have the
// attribute Secure, because there is no TLS on loopback. It is also sent with links from other sites, because it opens only
// the empty page.
func (l *Listeners) sessionCookie(value string, lifeSeconds int) *http.Cookie {
	return &http.Cookie{Name: l.cookieName(), Value: value, Path: "/", MaxAge: lifeSeconds, HttpOnly: true, SameSite: http.SameSiteLaxMode}
}
