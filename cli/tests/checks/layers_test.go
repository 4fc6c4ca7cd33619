package checks

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// layers lists the packages from the top down. A package may import those of its own layer and of lower ones. A package
// that is not listed has the layer of the nearest listed folder above it.
var layers = []struct{ in, packages string }{
	{"cli/tests", "household"},
	{".", "cli"},
	{"cli/internal/commands", "running sharing following syncing sending grouping"},
	{"cli/internal", "commands connect user/service"},
	{"cli/internal", "user"},
	{"cli/internal", "control"},
	{"cli/internal/control", "gateway"},
	{"cli", "internal/fault language manual page web"},

	{".", "coord"},
	{"coord/internal", "members"},
	{"coord/internal", "pins"},
	{"coord/internal", "wire"},
	{"coord/internal", "state"},
	{"coord", "internal/state/pinset report"},

	{".", "share"},
	{"share/internal", "synced"},
	{"share/internal", "send follow"},
	{"share/internal", "add download"},
	{"share/internal", "shares"},
	{"share/internal", "lookup"},
	{"share/internal", "store"},
	{"share/internal", "transfer"},
	{"share/internal", "system"},
	{"share", "report seal names content"},

	{".", "node"},
	{"node/internal", "reach"},
	{"node/internal", "discovery"},
	{"node/internal", "streams"},
	{"node/internal", "self"},
	{"node", "kit"},
}

// layerOf returns the index of a package's layer, or -1 if the package is outside the four top-level packages.
func layerOf(pkg string) int {
	for dir := pkg; dir != "."; dir = path.Dir(dir) {
		for i, layer := range layers {
			for name := range strings.FieldsSeq(layer.packages) {
				if path.Join(layer.in, name) == dir {
					return i
				}
			}
		}
	}
	return -1
}

func TestImportsGoDownwards(t *testing.T) {
	for _, s := range parseModule(t) {
		layer := layerOf(s.pkg)
		if s.test { // a test may use all of its top-level package
			top, _, _ := strings.Cut(s.pkg, "/")
			layer = layerOf(top)
		}
		isProgram := !s.test && !slices.Contains(testHelpers, s.pkg)
		for _, imported := range s.imports() {
			to, ours := strings.CutPrefix(imported, module+"/")
			switch {
			case !ours:
			case isProgram && slices.Contains(testHelpers, to):
				t.Errorf("%s imports %s, which is only for tests", s.path, to)
			case layerOf(to) < layer:
				t.Errorf("%s imports %s, which is in a higher layer", s.path, to)
			}
		}
	}
}

// A package beside the floors would have the layer of its top-level package, and so could import everything.
func TestInternalPackagesAreOnAFloor(t *testing.T) {
	for _, s := range parseModule(t) {
		top, _, _ := strings.Cut(s.pkg, "/")
		if within(s.pkg, top+"/internal") && layerOf(s.pkg) == layerOf(top) {
			t.Errorf("%s is on no floor: move its package into one of the folders of %s/internal", s.path, top)
		}
	}
}

const librarytest = "share/tests/librarytest"

// Unit tests change their package. If a test beside them imports librarytest, Go compiles package share once more.
func TestWholePeersAreNotBesideUnitTests(t *testing.T) {
	hasUnitTests := map[string]bool{}
	for _, s := range parseModule(t) {
		if name := s.file.Name.Name; s.test && name != "integration" && !strings.HasSuffix(name, "_test") {
			hasUnitTests[s.pkg] = true
		}
	}
	for _, s := range parseModule(t) {
		if hasUnitTests[s.pkg] && slices.Contains(s.imports(), module+"/"+librarytest) {
			t.Errorf("%s is beside unit tests: move it to share/tests/integration", s.path)
		}
	}
}
