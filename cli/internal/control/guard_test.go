package control

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
)

// TestGuardOnTCP sends raw requests over a TCP connection. The guard must stop those of hostile pages, of DNS
// rebinding and of programs without the token.
func TestGuardOnTCP(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef"
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	self := fmt.Sprintf("127.0.0.1:%d", port)
	local := fmt.Sprintf("localhost:%d", port)
	inside := new(access.Sessions)
	cookieValue, key := inside.LogIn("", time.Now())
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: access.GuardTCP(l, nil, token, "p2pshare-test", inside,
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				w.WriteHeader(http.StatusRequestEntityTooLarge)
			}
		}),
	)}}
	server.Start()
	defer server.Close()

	const auth = "Authorization: Bearer " + token
	const isJSON = "Content-Type: application/json"
	const isBytes = "Content-Type: application/octet-stream"
	cookie := "Cookie: other=1; p2pshare-test=" + cookieValue
	session := "Authorization: Session " + key
	own := "Origin: http://" + self
	const script = "/ui/app.js"
	const site = "Sec-Fetch-Site: "
	navigate := []string{"Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: document"}
	tests := []struct {
		name    string
		method  string
		path    string
		host    string
		headers []string
		want    int
	}{
		{"right host and token", "GET", pathStatus, self, []string{auth}, 200},
		{"localhost", "GET", pathStatus, local, []string{auth}, 200},
		{"no token", "GET", pathStatus, self, nil, 401},
		{"empty token", "GET", pathStatus, self, []string{"Authorization: Bearer "}, 401},
		{"wrong token", "GET", pathStatus, self, []string{auth + "0"}, 401},
		{"beginning of the token", "GET", pathStatus, self, []string{auth[:len(auth)-1]}, 401},
		{"other scheme", "GET", pathStatus, self, []string{"Authorization: Basic " + token}, 401},
		{"token in the query", "GET", pathStatus + "?token=" + token, self, nil, 401},

		{"rebound name", "GET", pathStatus, fmt.Sprintf("evil.example:%d", port), []string{auth}, 421},
		{"name that begins like us", "GET", pathStatus, fmt.Sprintf("127.0.0.1.evil.example:%d", port), []string{auth}, 421},
		{"name that ends like us", "GET", pathStatus, fmt.Sprintf("evil-localhost:%d", port), []string{auth}, 421},
		{"no port", "GET", pathStatus, "127.0.0.1", []string{auth}, 421},
		{"other port", "GET", pathStatus, "127.0.0.1:1", []string{auth}, 421},
		{"other loopback address", "GET", pathStatus, fmt.Sprintf("127.0.0.2:%d", port), []string{auth}, 421},
		{"all addresses", "GET", pathStatus, fmt.Sprintf("0.0.0.0:%d", port), []string{auth}, 421},
		{"IPv6 loopback", "GET", pathStatus, fmt.Sprintf("[::1]:%d", port), []string{auth}, 421},
		{"rebound name, exempt path", "GET", "/", fmt.Sprintf("evil.example:%d", port), nil, 421},

		{"own origin", "GET", pathStatus, self, []string{auth, "Origin: http://" + self}, 200},
		{"own origin by name", "GET", pathStatus, self, []string{auth, "Origin: http://" + local}, 200},
		{"foreign origin", "GET", pathStatus, self, []string{auth, "Origin: http://evil.example"}, 403},
		{"null origin", "GET", pathStatus, self, []string{auth, "Origin: null"}, 403},
		{"https origin", "GET", pathStatus, self, []string{auth, "Origin: https://" + self}, 403},
		{"origin of another port", "GET", pathStatus, self, []string{auth, "Origin: http://127.0.0.1:1"}, 403},
		{"two origins", "GET", pathStatus, self, []string{auth, "Origin: http://" + self, "Origin: http://evil.example"}, 403},
		{"foreign origin, exempt path", "GET", "/", self, []string{"Origin: http://evil.example"}, 403},

		{"post JSON", "POST", pathShares, self, []string{auth, isJSON}, 200},
		{"post JSON with charset", "POST", pathShares, self, []string{auth, isJSON + "; charset=utf-8"}, 200},
		{"post without type", "POST", pathShares, self, []string{auth}, 415},
		{"post a form, as a page can", "POST", pathShares, self, []string{auth, "Content-Type: application/x-www-form-urlencoded"}, 415},
		{"post text, as a page can", "POST", pathShares, self, []string{auth, "Content-Type: text/plain"}, 415},
		{"delete without type", "DELETE", pathShares, self, []string{auth}, 415},
		{"post without token", "POST", pathShares, self, []string{isJSON}, 401},
		{"preflight", "OPTIONS", pathShares, self, []string{"Origin: http://evil.example", "Access-Control-Request-Method: POST"}, 403},

		{"cookie", "GET", script, self, []string{cookie}, 200},
		{"wrong cookie", "GET", script, self, []string{"Cookie: p2pshare-test=" + strings.Repeat("0", 64)}, 401},
		{"empty cookie", "GET", script, self, []string{"Cookie: p2pshare-test="}, 401},
		{"cookie of another port", "GET", script, self, []string{"Cookie: p2pshare-other=" + cookieValue}, 401},
		{"cookie behind one that another port has set", "GET", script, self, []string{"Cookie: p2pshare-test=x; p2pshare-test=" + cookieValue}, 200},
		{"token as cookie", "GET", script, self, []string{"Cookie: p2pshare-test=" + token}, 401},
		{"cookie for the API", "GET", pathStatus, self, []string{cookie, own, site + "same-origin"}, 401},
		{"cookie, out of the page's files", "GET", "/ui/../api/v1/status", self, []string{cookie}, 401},
		{"cookie as key", "GET", pathStatus, self, []string{"Authorization: Session " + cookieValue}, 401},
		{"key as token", "GET", pathStatus, self, []string{"Authorization: Bearer " + key}, 401},
		{"post by key", "POST", pathShares, self, []string{session, isJSON, own, site + "same-origin"}, 200},
		{"post by key from elsewhere", "POST", pathShares, self, []string{session, isJSON, "Origin: http://evil.example"}, 403},
		{"post by key from another port", "POST", pathShares, self, []string{session, isJSON, "Origin: http://127.0.0.1:1", site + "same-site"}, 403},
		{"rebound name with key", "GET", pathStatus, fmt.Sprintf("evil.example:%d", port), []string{session}, 421},

		{"same origin", "GET", pathStatus, self, []string{session, site + "same-origin"}, 200},
		{"address bar", "GET", script, self, []string{cookie, site + "none"}, 200},
		{"other port", "GET", script, self, []string{cookie, site + "same-site"}, 403},
		{"other site", "GET", script, self, []string{cookie, site + "cross-site"}, 403},
		{"other site with token", "GET", pathStatus, self, []string{auth, site + "cross-site"}, 403},
		{"two sites", "GET", pathStatus, self, []string{session, site + "same-origin", site + "cross-site"}, 403},
		{"unknown site", "GET", pathStatus, self, []string{session, site + "friendly"}, 403},
		{"post from the address bar", "POST", pathShares, self, []string{session, isJSON, own, site + "none"}, 403},
		{"link elsewhere to a file of this machine", "GET", pathFile + "?path=/a", self, append([]string{cookie, site + "cross-site"}, navigate...), 401},
		{"link elsewhere to the page", "GET", "/", self, append([]string{site + "cross-site"}, navigate...), 200},
		{"link elsewhere to a content", "GET", "/b3/00ff", self, append([]string{site + "cross-site"}, navigate...), 200},
		{"link elsewhere to the API", "GET", pathStatus, self, append([]string{cookie, site + "cross-site"}, navigate...), 403},
		{"frame elsewhere", "GET", "/", self, []string{site + "cross-site", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: iframe"}, 403},
		{"image elsewhere", "GET", "/b3/00ff", self, []string{site + "cross-site", "Sec-Fetch-Mode: no-cors", "Sec-Fetch-Dest: image"}, 403},
		{"image on another port", "GET", "/b3/00ff", self, []string{site + "same-site", "Sec-Fetch-Mode: no-cors", "Sec-Fetch-Dest: image"}, 403},

		{"code for login", "POST", pathLogin, self, []string{"Authorization: Code 00", isJSON}, 200}, // the login checks the code
		{"no code for login", "POST", pathLogin, self, []string{isJSON}, 401},
		{"empty code for login", "POST", pathLogin, self, []string{"Authorization: Code ", isJSON}, 401},
		{"code for anything else", "POST", pathShares, self, []string{"Authorization: Code 00", isJSON}, 401},
		{"code by get", "GET", pathLogin, self, []string{"Authorization: Code 00"}, 401},
		{"code from elsewhere", "POST", pathLogin, self, []string{"Authorization: Code 00", isJSON, "Origin: http://evil.example"}, 403},

		{"upload", "POST", folder.PathUploads, self, []string{auth, isBytes}, 200},
		{"upload as a form", "POST", folder.PathUploads, self, []string{auth, "Content-Type: multipart/form-data; boundary=x"}, 415},
		{"upload as JSON", "POST", folder.PathUploads, self, []string{auth, isJSON}, 415},
		{"bytes elsewhere", "POST", pathShares, self, []string{auth, isBytes}, 415},
		{"upload without token", "POST", folder.PathUploads, self, []string{isBytes}, 401},

		{"page", "GET", "/", self, nil, 200},
		{"content", "GET", "/b3/00ff", self, nil, 200},
		{"content, through a proxy on this machine", "GET", "/b3/00ff", self, []string{"X-Forwarded-For: 203.0.113.7"}, 401},
		{"head of a content", "HEAD", "/b3/00ff", self, nil, 200},
		// Anybody who has the ID of a directory may read what is inside it, in any form of request. Paths
		// that only begin like a valid one need the token.
		{"in a content", "GET", "/b3/00ff/x/y.txt", self, nil, 200},
		{"head of what is in a content", "HEAD", "/b3/00ff/x", self, nil, 200},
		{"post below a content", "POST", "/b3/00ff/x", self, []string{isJSON}, 401},
		{"out of a content", "GET", "/b3/00ff/../../api/v1/status", self, nil, 401},
		{"out of a content, encoded", "GET", "/b3/00ff/%2e%2e/%2e%2e/api/v1/status", self, nil, 401},
		{"out of a content, in one piece", "GET", "/b3/00ff/..%2f..%2fapi%2fv1%2fstatus", self, nil, 401},
		{"frame elsewhere of what is in a content", "GET", "/b3/00ff/x", self, []string{site + "cross-site", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: iframe"}, 403},
		{"post to the page", "POST", "/", self, []string{isJSON}, 401},
		{"path that looks exempt", "GET", "/b3/../api/v1/status", self, nil, 401},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := rawRequest(t, self, tt.method, tt.path, tt.host, tt.headers, "{}")
			if got.StatusCode != tt.want {
				t.Errorf("%s %s with Host %s, %v = %d, want %d", tt.method, tt.path, tt.host, tt.headers, got.StatusCode, tt.want)
			}
			for header := range got.Header {
				if strings.HasPrefix(header, "Access-Control-") {
					t.Errorf("answer has %s: no other origin may read it", header)
				}
			}
		})
	}
	t.Run("body too large", func(t *testing.T) {
		got := rawRequest(t, self, "POST", pathShares, self, []string{auth, isJSON}, strings.Repeat("x", api.RequestMax+1))
		if got.StatusCode != 413 {
			t.Errorf("body of %d bytes = %d, want 413", api.RequestMax+1, got.StatusCode)
		}
	})
}

// computePass returns the pass for a subject, as the web interface computes it.
func computePass(key, subject string) string {
	mac := hmac.New(sha256.New, []byte(key))
	io.WriteString(mac, subject)
	return hex.EncodeToString(mac.Sum(nil))
}

// TestPassOpensOnlyItsFile sends requests as from another machine, to which no content is open.
func TestPassOpensOnlyItsFile(t *testing.T) {
	inside := new(access.Sessions)
	_, key := inside.LogIn("", time.Now())
	g := access.GuardTCP(listeningAt{netip.MustParseAddrPort("127.0.0.1:4711")}, []string{"nas"}, "x", "", inside,
		http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	content := "pass=" + computePass(key, "b3:00ff")
	file := "pass=" + computePass(key, "file:/a")
	for request, want := range map[string]int{
		"GET /b3/00ff?" + content:                      200,
		"HEAD /b3/00ff/x/y.txt?" + content:             200,
		"GET /b3/00ff?format=zip&" + content:           200,
		"GET " + pathFile + "?path=/a&" + file:         200,
		"GET /b3/00ff":                                 401,
		"GET /b3/00ff?pass=" + key:                     401,
		"GET /b3/00fe?" + content:                      401,
		"GET /b3/00ff/../00fe?" + content:              401,
		"DELETE /b3/00ff?" + content:                   401,
		"GET " + pathFile + "?path=/b&" + file:         401,
		"GET " + pathFile + "?path=/a/b&" + file:       401,
		"GET " + pathFile + "?path=/b&path=/a&" + file: 401,
		"GET " + pathFolders + "?path=/a&" + file:      401,
		"GET " + pathStatus + "?pass=" + key:           401,
	} {
		method, path, _ := strings.Cut(request, " ")
		w := httptest.NewRecorder()
		g.ServeHTTP(w, httptest.NewRequest(method, "http://nas:4711"+path, nil))
		if w.Code != want {
			t.Errorf("%s = %d, want %d", request, w.Code, want)
		}
	}
}

// rawRequest writes a request without net/http, which would correct it.
func rawRequest(t *testing.T, addr, method, path, host string, headers []string, body string) *http.Response {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	lines := append([]string{method + " " + path + " HTTP/1.1", "Host: " + host, "Connection: close"}, headers...)
	if method == "POST" || method == "DELETE" {
		lines = append(lines, fmt.Sprintf("Content-Length: %d", len(body)))
	} else {
		body = ""
	}
	go io.WriteString(conn, strings.Join(lines, "\r\n")+"\r\n\r\n"+body) // ends with the connection
	answer, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// TestGuardOnSocket checks that the unix socket needs no token, because its file mode protects it. A POST
// request must still have JSON.
func TestGuardOnSocket(t *testing.T) {
	g := access.GuardSocket(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for contentType, want := range map[string]int{"application/json": 200, "text/plain": 415} {
		r := httptest.NewRequest("POST", "http://p2pshare"+pathShares, strings.NewReader("{}"))
		r.Header.Set("Content-Type", contentType)
		w := httptest.NewRecorder()
		g.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("POST with %s = %d, want %d", contentType, w.Code, want)
		}
	}
}
