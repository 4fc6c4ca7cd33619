package links

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// TestLinkPageIsInTheGuestsLanguage checks the texts of the page in several languages, and that its policy
// allows its scripts.
func TestLinkPageIsInTheGuestsLanguage(t *testing.T) {
	l := &servedLink{from: "ann\u202e-laptop", offer: "1", text: "hello", expires: time.Date(2026, 12, 3, 15, 4, 0, 0, time.UTC),
		req:   ServeLinkRequest{Receive: "/in", ReceiveBytes: 4 << 20},
		items: []share.Meant{share.NewMeant("👩\u200d👧 film.mp4", content.ID{1}, share.KindFile, 8<<20)}}
	for language, wants := range map[string][]string{
		"en": {`lang="en"`, "<main>", `From <bdi>ann\u202e-laptop</bdi>`, "<h1>👩\u200d👧 film.mp4</h1>", "8.4 MB", ">Download (not encrypted)</a>", ">Open it here</a>", "(up to 4.2 MB each)", "until 3 December, 15:04."},
		"de": {`lang="de"`, `Von <bdi>ann\u202e-laptop</bdi>`, "8,4 MB", ">Herunterladen (unverschlüsselt)</a>", ">Hier öffnen</a>", "(jeweils bis 4,2 MB)", "bis 3.12., 15:04 Uhr."},
		"fr": {`lang="fr"`, `De <bdi>ann\u202e-laptop</bdi>`, "8,4 Mo", ">Télécharger (non chiffré)</a>", "(jusqu’à 4,2 Mo chacun)", "jusqu’au 03/12 à 15:04."},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header.Set("Accept-Language", language)
		var page strings.Builder
		if err := linkTemplate().Execute(&page, l.pageView(r)); err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(page.String(), want) {
				t.Errorf("the page in %s lacks %s:\n%s", language, want, page.String())
			}
		}
		scripts := regexp.MustCompile(`(?s)<script>.*?</script>`).FindAllString(page.String(), -1)
		if len(scripts) != 2 {
			t.Errorf("the page has %d scripts, want 2", len(scripts))
		}
		for _, script := range scripts {
			sum := sha256.Sum256([]byte(strings.TrimSuffix(strings.TrimPrefix(script, "<script>"), "</script>")))
			if !strings.Contains(contentSecurityPolicy(), "sha256-"+base64.StdEncoding.EncodeToString(sum[:])) {
				t.Errorf("the policy does not allow %s", script)
			}
		}
	}
}
