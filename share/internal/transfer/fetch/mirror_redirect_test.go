package fetch

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Release pages and storage services redirect to long signed URLs that expire.
func TestMirrorRedirectsToSignedAddresses(t *testing.T) {
	data := sharetest.Bytes(40*content.GroupSize, "signed")
	id, _ := peertest.HashOf(t, data)
	for _, signature := range []int{1 << 10, 8 << 10} {
		synctest.Test(t, func(t *testing.T) {
			signed := 0
			m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Cookie")+r.Header.Get("Authorization")+r.Header.Get("Referer") != "" {
					t.Errorf("the request to %s has unexpected headers %v", r.Host, r.Header)
				}
				switch r.Host + r.URL.Path {
				case "mirror.example/file":
					w.Header().Set("Set-Cookie", "session=secret")
					w.Header().Set("Location", "latest/file") // relative
					w.WriteHeader(http.StatusFound)
				case "mirror.example/latest/file":
					signed++
					to := fmt.Sprintf("http://storage.example/b3?n=%d&disposition=attachment; filename=\"a b|é\"&signature=%s", signed, strings.Repeat("aB%2F", signature/5))
					w.Header().Set("Location", to)
					w.Header().Set("Link", "<"+to+">; rel=alternate")
					w.WriteHeader(http.StatusFound)
				case "storage.example/b3":
					if got := r.URL.Query().Get("n"); got != fmt.Sprint(signed) || signed == 3 {
						w.WriteHeader(http.StatusForbidden) // the signed URL has expired
						return
					}
					peertest.HonestMirror(data)(w, r)
				}
			})
			took, notes, err := fetchBeside(t, m, data)
			if err != nil || took > time.Second || len(notes) > 0 {
				t.Errorf("signed with %d bytes: %v after %s, notes %q", signature, err, took, notes)
			}
			if signed < 4 {
				t.Errorf("%d URLs were signed, want one that expires", signed)
			}
		})
	}
}

// If the mirror keeps redirecting to an expired URL, it is no longer used.
func TestMirrorRedirectsToNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		m := pipedMirror(t, content.ID{}, func(w http.ResponseWriter, r *http.Request) {
			if r.Host == "storage.example" {
				asked++
				w.WriteHeader(http.StatusForbidden)
				return
			}
			http.Redirect(w, r, "http://storage.example/", http.StatusFound)
		})
		if _, _, err := fetchBeside(t, m, nil); err == nil || asked != 2 {
			t.Errorf("open = %v after %d requests, want an error after 2", err, asked)
		}
	})
}
