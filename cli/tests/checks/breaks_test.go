package checks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEachBreakHasItsUpgradeStep(t *testing.T) {
	changelog, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		t.Fatal(err)
	}
	newest := strings.Split(string(changelog), "\n## ")[1]
	newest = strings.Join(strings.Fields(newest), " ")

	for what, step := range readBreaks(t) {
		if step == "" || !strings.Contains(newest, step) {
			t.Errorf("%s: the first section of CHANGELOG.md lacks the upgrade step %q", what, step)
		}
	}
}

// readBreaks returns the upgrade step for each deliberate break of the last release's contract.
func readBreaks(t *testing.T) map[string]string {
	t.Helper()
	breaks := map[string]string{}
	for _, line := range readLines(t, "testdata/breaks.txt") {
		what, step, _ := strings.Cut(line, " => ")
		breaks[what] = step
	}
	return breaks
}

// readLines leaves out empty lines and comments.
func readLines(t *testing.T, file string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return lines
}
