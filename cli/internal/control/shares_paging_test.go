package control

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

// TestSharesAreListedInPages lists more shares than one transaction of the catalog reads.
func TestSharesAreListedInPages(t *testing.T) {
	home, s := startOffline(t)
	client := connect(t, home)
	dir := t.TempDir()
	var paths []string
	for i := range 300 {
		path := filepath.Join(dir, fmt.Sprintf("%03d Photo.jpg", i))
		if err := os.WriteFile(path, []byte(path), 0o644); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	for _, o := range s.cfg.Library.AddMany(t.Context(), paths, share.AddOptions{}) {
		if o.Err != nil {
			t.Fatal(o.Err)
		}
	}
	list := func(query string) (status int, lines string) {
		t.Helper()
		answer, err := client.HTTP.Get("http://p2pshare" + pathShares + "?" + query)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		return answer.StatusCode, string(body)
	}
	name := regexp.MustCompile(`"name":"([0-9]+) Photo`)
	for query, want := range map[string]string{
		"limit=2":                         "000 001",
		"newest=true&limit=2":             "299 298",
		"newest=true&limit=3&offset=255":  "044 043 042",
		"offset=298":                      "298 299",
		"newest=true&offset=299&limit=10": "000",
		"offset=300":                      "",
		"name=9+PHOTO&limit=2&offset=1":   "019 029",
		"name=none":                       "",
		"newest=true&name=00+photo":       "200 100 000",
	} {
		_, lines := list(query)
		var got []string
		for _, m := range name.FindAllStringSubmatch(lines, -1) {
			got = append(got, m[1])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s lists %q, want %q", query, got, want)
		}
	}
	for _, query := range []string{"limit=-1", "offset=x", "limit=99999999999"} {
		if status, _ := list(query); status != http.StatusBadRequest {
			t.Errorf("%s: %d, want 400", query, status)
		}
	}
}
