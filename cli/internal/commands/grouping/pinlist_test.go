package grouping

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/p2pshare/p2pshare/share"
)

func TestListIsDecodedLikeOtherTextFiles(t *testing.T) {
	texts := []string{
		"a",
		"\ufeffnotes.txt",
		"caf\xe9.txt", // a path need not be UTF-8
		"\ufeffcaf\xe9.txt",
		"\xff\xfe\xe4\x00\x3d\xd8\x00\xde",
		"\xfe\xff\x00\xe4\xd8\x3d\xde\x00",
		"a\x00b\x00",
		"\xff\xfe\x00\x00",
	}
	for _, text := range texts {
		want, wantErr := share.DecodeText([]byte(text))

		lines := newListScanner(iotest.OneByteReader(strings.NewReader(text)))
		lines.Scan()
		if lines.Text() != string(want) || (lines.Err() != nil) != (wantErr != nil) {
			t.Errorf("%q is read as %q (%v), want %q (%v)", text, lines.Text(), lines.Err(), want, wantErr)
		}
	}
}
