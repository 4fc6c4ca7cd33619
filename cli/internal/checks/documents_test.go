package checks

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readDocument(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(path)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestREADMEIsShort(t *testing.T) {
	const linesMax, columnsMax, firstScreen = 120, 125, 15
	lines := slices.Collect(strings.Lines(readDocument(t, "README.md")))
	if len(lines) > linesMax {
		t.Errorf("the README has %d lines, want %d at most: move something into the manual", len(lines), linesMax)
	}
	for i, line := range lines {
		if columns := len([]rune(strings.TrimSpace(line))); columns > columnsMax {
			t.Errorf("line %d has %d columns, want %d at most", i+1, columns, columnsMax)
		}
	}
	top := strings.Join(lines[:firstScreen], "")
	for _, command := range []string{"go run ./cli/p2pshare", "go test ./..."} {
		if !strings.Contains(top, command) {
			t.Errorf("the first %d lines lack %s", firstScreen, command)
		}
	}
	picture := regexp.MustCompile(`<img src="([^"]+)"`).FindStringSubmatch(top)
	if picture == nil {
		t.Fatalf("the first %d lines have no picture", firstScreen)
	}
	if _, err := os.Stat(filepath.Join(root, picture[1])); err != nil {
		t.Error(err)
	}
}

// The pictures of share/internal and cli/internal must have each package, before all packages that it may import.
func TestPictureOfTheFloorsAgreesWithTheArrows(t *testing.T) {
	var drawn []string
	for _, floor := range regexp.MustCompile(`(?m)^([a-z][a-z ]+)│ [a-z]`).FindAllStringSubmatch(readDocument(t, "cli/manual/developing.md"), -1) {
		drawn = append(drawn, strings.Fields(floor[1])...)
	}
	positionOf := func(pkg string) (position int, inPicture bool) {
		top, below, _ := strings.Cut(pkg, "/internal/")
		name, _, _ := strings.Cut(below, "/")
		isProgram := !slices.Contains(testHelpers, pkg) && name != "checks"
		return slices.Index(drawn, name), (top == "share" || top == "cli") && name != "" && isProgram
	}
	for row := range strings.Lines(arrows) {
		pkg, imports, _ := strings.Cut(row, "<-")
		pkg = strings.TrimSpace(pkg)
		position, inPicture := positionOf(pkg)
		if !inPicture {
			continue
		}
		if position < 0 {
			t.Errorf("the picture in developing.md lacks %s", pkg)
		}
		for _, imported := range strings.Fields(imports) {
			if other, inPicture := positionOf(imported); inPicture && other < position {
				t.Errorf("%s may import %s, which the picture in developing.md has before it", pkg, imported)
			}
		}
	}
}
