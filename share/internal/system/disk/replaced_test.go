package disk

import (
	"io/fs"
	"testing"
)

func TestNarrowedMode(t *testing.T) {
	for _, tt := range []struct{ mode, was, want fs.FileMode }{
		{0o644, 0o600, 0}, {0o644, 0o640, 0o040}, {0o755, 0o644, 0o055}, {0o755, 0o640, 0o050},
		{0o600, 0o644, 0}, {0o664, 0o664, 0o064}, {0o644, 0o755, 0o044},
	} {
		if got := limitGroupAndOtherBits(tt.mode, tt.was); got != tt.want {
			t.Errorf("limitGroupAndOtherBits(%#o, %#o) = %#o, want %#o", tt.mode, tt.was, got, tt.want)
		}
	}
}
