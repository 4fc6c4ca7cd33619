package access

import (
	"net"
	"net/http"
	"slices"
)

// The API's TCP listener has two host names, 127.0.0.1 and localhost. Browsers get the web interface from the
// first one, and shared files from the second one. So files of other peers have a different origin than the
// web interface. Besides, a browser opens at most six connections to each host name, so that slow films can't
// block the web interface.

// SeparateOrigins serves the web interface and shared files under different host names: the web interface under
// 127.0.0.1, and shared files under localhost. If a browser opens a page in a tab under the wrong host name,
// SeparateOrigins redirects it. It passes on all other requests unchanged: those for parts of a page, and those of
// programs and browsers that do not send Sec-Fetch-Dest. l is the API's TCP listener.
func SeparateOrigins(l net.Listener, next http.Handler) http.Handler {
	hosts := localHostHeaders(l)
	if len(hosts) != 2 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		want := r.Host
		switch {
		case r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document":
		case r.URL.Path == "/":
			want = hosts[0]
		case isContentPath(r.URL.Path):
			want = hosts[1]
		}
		if want == r.Host || !slices.Contains(hosts, r.Host) {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		http.Redirect(w, r, "http://"+want+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	})
}
