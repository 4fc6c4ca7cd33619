package wire

import (
	"strings"
	"testing"
)

func TestReadThumbnailPassesOnlyShortJPEGFiles(t *testing.T) {
	longest := "\x00\xff\xd8\xff" + strings.Repeat("x", ThumbnailMax-3)
	for answer, valid := range map[string]bool{longest: true, "\x01": true, longest + "x": false, "": false, "\x00": false, "\x00<svg/>": false} {
		if _, _, err := ReadThumbnail(strings.NewReader(answer)); (err == nil) != valid {
			t.Errorf("%.10q with %d bytes: %v", answer, len(answer), err)
		}
	}
}
