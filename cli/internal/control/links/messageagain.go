package links

import (
	"net/http"
	"net/netip"
)

// serveMessageAgain answers the reload of a page whose link has only a message, and reports whether it did. Showing the message has
// ended that link, and a phone may reload a tab before its user has copied the text.
func (l *servedLink) serveMessageAgain(w http.ResponseWriter, r *http.Request) (isAnswered bool) {
	if l.text == "" || len(l.items) > 0 || r.Method != http.MethodGet {
		return false
	}
	if r.URL.Path == "/page" { // that page has stored the message for its tab
		l.serveEncryptedDownloadPage(w, r)
		return true
	}

	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	if r.URL.Path != "/" || !l.hasCookie(r) || !l.taken.hasDownloadedAll(from.Addr()) {
		return false
	}

	view := l.pageView(r)
	view.Expires = ""
	w.Header().Set("Content-Security-Policy", contentSecurityPolicy())
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	linkTemplate().Execute(w, view)
	return true
}
