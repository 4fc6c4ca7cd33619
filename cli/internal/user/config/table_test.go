package config

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// Each setting needs an explanation that fits the width.
func TestSettingsAreExplained(t *testing.T) {
	for _, row := range settingTable {
		if len(row.about) < 40 || !strings.HasSuffix(row.about, ".") {
			t.Errorf("%s is explained by %q", row.key, row.about)
		}
		for _, line := range human.Wrap(row.about, 76) {
			if len(line) > 76 {
				t.Errorf("%s: %q", row.key, line)
			}
		}
	}
}
