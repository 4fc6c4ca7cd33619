package words

import (
	"errors"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestWebAddressesAreRefusedWithoutTheirText(t *testing.T) {
	const secret = "UJCKZYVI3BBICR4KMC7M52NDKC"
	for text, host := range map[string]string{
		"http://192.168.1.10:4711/#" + secret:                   "192.168.1.10:4711",
		"browser   <http://192.168.1.10:4711/#" + secret + ">.": "192.168.1.10:4711",
		"HTTP://192.168.1.10:4711/#" + strings.ToLower(secret):  "192.168.1.10:4711",
		"192.168.1.10/#" + secret:                               "192.168.1.10",
		"http://[fd00::1]:4711/#" + secret:                      "[fd00::1]:4711",
		"http://192.168.1.10:4711/#" + secret[:20]:              "",
		"http://x:" + secret + "@192.168.1.10:4711/":            "",
		"http://$(id)/#" + secret:                               "",
		"https://share.example/192.168.1.10/#" + secret:         "",
		"https://share.example/a.jpg":                           "",
		"https://share.example/#welcome":                        "",
	} {
		_, parseErr := Parse(text, Options{TakesCode: true})
		for _, err := range []error{parseErr, CheckSearchable(text)} {
			got, ok := errors.AsType[*report.WebAddressError](err)
			switch {
			case !ok || !errors.Is(err, names.ErrBadWhat) || !errors.Is(err, report.ErrIsLink):
				t.Errorf("%q: %v, want a WebAddressError", text, err)
			case got.Host != host || (got.Secret == secret) != (host != ""):
				t.Errorf("%q has the host %q and the secret %q, want the host %q", text, got.Host, got.Secret, host)
			case strings.Contains(err.Error(), secret[:20]):
				t.Errorf("%q: the error has the secret: %v", text, err)
			}
		}
	}
}

func TestPageLinksAndNamesAreNoWebAddresses(t *testing.T) {
	const page = "https://share.example/"
	code := names.NewCode()
	ofShare := names.Link{ID: content.Root([]byte("a")), Name: "a.txt"}.OnPage(page)
	for _, text := range []string{ofShare, names.CodeLink{Code: code}.OnPage(page), "http://192.168.1.10:4711/#" + code.String(), "v1.2/#notes", "http.txt"} {
		if _, err := Parse(text, Options{TakesCode: true}); err != nil {
			t.Errorf("Parse(%q) = %v, want a meaning", text, err)
		}
	}
	if _, err := Parse(ofShare[:len(ofShare)-5], Options{}); err == nil || errors.Is(err, report.ErrIsLink) {
		t.Errorf("Parse of a link without its end = %v, want the error for a damaged link", err)
	}
}
