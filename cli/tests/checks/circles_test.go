package checks

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// Folders that import each other are one part, whatever their names say. The files of a folder itself count as a sibling of its
// subfolders.
func TestSiblingFoldersImportEachOtherInNoCircle(t *testing.T) {
	imports := map[string][]string{}
	for _, s := range parseModule(t) {
		for _, imported := range s.imports() {
			if to, isOurs := strings.CutPrefix(imported, module+"/"); isOurs && !s.test {
				imports[s.pkg] = append(imports[s.pkg], to)
			}
		}
	}

	for _, circle := range findCircles(imports) {
		t.Errorf("these folders import each other: %s", circle)
	}
}

func TestCirclesOfFoldersAreFound(t *testing.T) {
	got := findCircles(map[string][]string{
		"cli/control/health":   {"cli/internal/finding"}, // through two subfolders
		"cli/internal/sharing": {"cli/control", "share"},
		"node/osfile":          {"node/internal/owner"}, // through a third folder
		"node/internal/home":   {"node/limit"},
		"node/limit":           {"node/osfile"},
		"share":                {"share/internal/add"}, // through the folder's own files
		"share/internal/tests": {"share"},
		"coord":                {"coord/internal/lead", "coord/report"},
		"coord/internal/lead":  {"coord/report"},
	})
	want := []string{
		"cli/control → cli/internal → cli/control",
		"node/internal → node/limit → node/osfile → node/internal",
		"share/*.go → share/internal → share/*.go",
	}
	if !slices.Equal(got, want) {
		t.Errorf("findCircles = %q, want %q", got, want)
	}
}

// findCircles takes the imports of each package.
func findCircles(imports map[string][]string) (circles []string) {
	siblings := map[string]map[string]bool{} // for each folder, the siblings that it imports
	for pkg, imported := range imports {
		for _, other := range imported {
			from, to := findSiblings(pkg, other)
			if siblings[from] == nil {
				siblings[from] = map[string]bool{}
			}
			siblings[from][to] = true
		}
	}

	isVisited := map[string]bool{}
	var visit func(folder string, importers []string)
	visit = func(folder string, importers []string) {
		if i := slices.Index(importers, folder); i >= 0 {
			circles = append(circles, strings.Join(importers[i:], " → ")+" → "+folder)
		}
		if isVisited[folder] {
			return
		}
		isVisited[folder] = true
		for _, next := range slices.Sorted(maps.Keys(siblings[folder])) {
			visit(next, append(importers, folder))
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(siblings)) {
		visit(folder, nil)
	}
	return circles
}

// findSiblings returns the two folders at which the paths of two packages part.
func findSiblings(a, b string) (string, string) {
	first, second := strings.Split(a+"/*.go", "/"), strings.Split(b+"/*.go", "/")
	same := 0
	for first[same] == second[same] && same < len(first)-1 {
		same++
	}
	return path.Join(first[:same+1]...), path.Join(second[:same+1]...)
}
