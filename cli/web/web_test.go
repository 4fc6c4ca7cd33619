package web

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// importedModule matches each way to import another module, also by export or by import().
var importedModule = regexp.MustCompile(`(?:from|import)[ (]+['"](?:\.|/ui)/([\w.-]+\.js)['"]`)

// In a circle of imports, one module runs before a module that it needs, and neither can be read alone.
func TestModulesImportEachOtherInNoCircle(t *testing.T) {
	done := map[string]bool{}
	var visit func(name string, importers []string)
	visit = func(name string, importers []string) {
		if i := slices.Index(importers, name); i >= 0 {
			t.Errorf("a circle of imports: %s → %s", strings.Join(importers[i:], " → "), name)
			return
		}
		if done[name] {
			return
		}
		for _, m := range importedModule.FindAllStringSubmatch(readPage(t, name), -1) {
			visit(m[1], append(importers, name))
		}
		done[name] = true
	}
	visit("app.js", nil)
	visit("oldbrowser.js", nil)
	visit("folderview-guest.js", nil) // the pages for guests begin there
	for _, name := range pageFiles(t) {
		if strings.HasSuffix(name, ".js") && !done[name] {
			t.Errorf("no import leads from app.js to %s", name)
		}
	}
}
