package console

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestShowCommandNeverOpensTheFile(t *testing.T) {
	dir := filepath.FromSlash("/in")
	for _, tt := range [][]string{{"linux", "a.desktop", "xdg-open", dir}, {"darwin", "a.app", "open", "-R", filepath.Join(dir, "a.app")}, {"windows", "a,b.exe", "explorer", "."}} {
		if got := chooseFileManagerCommand(tt[0], filepath.Join(dir, tt[1])); !slices.Equal(got, tt[2:]) {
			t.Errorf("%s: %q, want %q", tt[0], got, tt[2:])
		}
	}
}
