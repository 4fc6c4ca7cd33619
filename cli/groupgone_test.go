package cli

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
)

// If the daemon stops before it answers, a change may have been made. The command must not repeat it with
// another peer, and must tell the user how to check.
func TestGroupChangeIsNotRepeated(t *testing.T) {
	for _, x := range []struct{ args, look string }{
		{"unpin report.pdf", "p2pshare pins shows whether it was done"},
		{"group recover --yes", "p2pshare group status shows whether it was done"},
		{"group remove " + somePeer, "p2pshare group status shows whether it was done"},
	} {
		home := t.TempDir()
		l, err := access.ListenControl(home)
		if err != nil {
			t.Fatal(err)
		}
		var changes atomic.Int32
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/api/v1/id":
				io.WriteString(w, `{"peer_id":"`+somePeer+`","addrs":[],"pid":7,"service":"serving"}`)
			case r.URL.Path == "/api/v1/config": // no settings
			case strings.HasSuffix(r.URL.Path, "/survey"):
				w.Header().Set("Content-Type", "application/x-ndjson")
				io.WriteString(w, `{"group":"office","id":"","epoch":1,"leader":"","admin":true,"age_s":1,"members":[{"peer":"me","vote":"voter","self":true,"answers":true,"last_term":1,"last":5}]}`+"\n")
			default:
				changes.Add(1)
				panic(http.ErrAbortHandler) // the daemon has made the change, but stops before it answers
			}
		})}
		served := make(chan error, 1)
		go func() { served <- server.Serve(l) }()
		var out bytes.Buffer
		env := map[string]string{"P2PSHARE_HOME": home}
		code := Run(t.Context(), strings.Fields(x.args), IO{In: strings.NewReader(""), Out: &out, Err: &out, Env: func(k string) string { return env[k] }})
		if n := changes.Load(); code != 1 || n != 1 || !strings.Contains(out.String(), x.look) {
			t.Errorf("%s: asked %d times, code %d, want once, 1 and %q:\n%s", x.args, n, code, x.look, &out)
		}
		server.Close()
		<-served
	}
}
