package control

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestRestrictedContentNeedsTheToken(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	addFolder := func(name string, scope share.Scope) content.ID {
		dir := filepath.Join(t.TempDir(), name)
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		writeOwnName(t, dir, name)
		return must(p.lib.Add(t.Context(), dir, share.AddOptions{Scope: scope}))(t).ID
	}
	sent, _ := sendFolder(t, p, "sent")

	for name, c := range map[string]struct {
		id     content.ID
		status int
	}{
		"public":   {addFolder("public", share.Scope{}), 200},
		"unlisted": {addFolder("unlisted", share.Scope{Unlisted: true}), 200},
		"nearby":   {addFolder("nearby", share.Scope{LANOnly: true}), 200},
		"for-bob":  {addFolder("for-bob", share.Scope{To: startRunning(t).server.cfg.Node.ID()}), 401},
		"sent":     {sent.Items[0].ID, 401},
	} {
		dir := "/b3/" + c.id.Hex()
		file := "/b3/" + content.Root([]byte(name)).Hex()
		for _, path := range []string{dir, dir + "?format=zip", dir + "/" + name, file, file + "?pass=ended"} {
			if resp, body, _ := p.get(t, "GET", path); resp.StatusCode != c.status {
				t.Errorf("%s: %s is answered with %d, want %d: %s", name, path, resp.StatusCode, c.status, body)
			}
		}
		if c.status == 200 {
			continue
		}

		if resp, _, _ := p.get(t, "GET", file+"?format=thumbnail"); resp.StatusCode != 401 || resp.Header.Get("WWW-Authenticate") == "" {
			t.Errorf("%s: the thumbnail is answered with %d and %v", name, resp.StatusCode, resp.Header)
		}
		resp, body, _ := p.get(t, "GET", file, "Authorization", "Bearer "+p.server.Listeners.token)
		if cached := resp.Header.Get("Cache-Control"); string(body) != name || cached != "no-cache" {
			t.Errorf("%s: the token gets %q with Cache-Control: %s", name, body, cached)
		}
	}
}
