package gateway

import (
	"bytes"
	"strings"
	"testing"
)

// The gateway must not declare a wrong character set.
func TestTextsAreNotCalledUTF8ThatAreNone(t *testing.T) {
	p := startPeer(t)
	long := strings.Repeat("x", charsetSample-1)
	for _, c := range []struct {
		what, name, text string
		utf8             bool
	}{
		{"ASCII", "a.txt", "plain", true},
		{"UTF-8", "b.txt", "Grüße", true},
		{"UTF-8 with a mark", "c.txt", "\ufeffGrüße", true},
		{"nothing", "d.txt", "", true},
		{"UTF-8 that is cut within a character", "e.txt", long + "ü…", true},
		{"UTF-8 that ends within a character", "f.txt", "Gr\xc3", false},
		{"Latin-1", "g.txt", "Gr\xfc\xdfe aus K\xf6ln", false},
		{"Latin-1 where it is cut", "h.txt", long + "\xfc\xdf", false},
		{"Shift-JIS", "i.txt", "\x93\xfa\x96\x7b", false},
		{"ISO-2022-JP", "j.txt", "\x1b$BF|K\\\x1b(B", false},
		{"UTF-16", "k.txt", "\xff\xfeG\x00r\x00", false},
		{"UTF-16 without a mark", "l.csv", "G\x00r\x00", false},
		{"a page in Latin-1", "m.html", "<p>\xfc", false},
	} {
		s := p.add(t, c.name, []byte(c.text))
		for _, method := range []string{"GET", "HEAD"} {
			resp, body, err := p.get(t, method, "/b3/"+s.ID.Hex())
			kind := resp.Header.Get("Content-Type")
			if err != nil || !strings.HasPrefix(kind, "text/") || strings.Contains(kind, "charset") != c.utf8 || (method == "GET" && !bytes.Equal(body, []byte(c.text))) {
				t.Errorf("%s of %s: %q, %d bytes, %v", method, c.what, kind, len(body), err)
			}
		}
	}
}
