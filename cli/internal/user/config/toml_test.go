package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestNestedConfigIsRefusedBeforeItIsParsed(t *testing.T) {
	dots := strings.Repeat("a.", tomlMarksMax)
	for name, text := range map[string]string{
		"dotted key":         dots + "a = 1",
		"quoted parts":       strings.Repeat(`"a".`, tomlMarksMax) + "a = 1",
		"table":              "[" + dots + "a]",
		"inline tables":      "a = " + strings.Repeat("{a=", tomlMarksMax),
		"arrays":             "a = " + strings.Repeat("[", tomlMarksMax),
		"keys of a table":    "[a]\n" + strings.Repeat("b = 1\n", tomlMarksMax),
		"after a # in text":  `a = {b = "\"#", ` + dots + "a = 1}",
		"after a long text":  `a = {b = """"\\""""", c = ''''x'''', ` + dots + "a = 1}",
		"after a commentary": "# '''\n" + dots + "a = 1",
	} {
		if _, err := decodeTOML(text); err == nil || !strings.Contains(err.Error(), "nested") {
			t.Errorf("%s: %v, want an error about nesting", name, err)
		}
	}
	for _, text := range []string{"# " + dots, `a = "\"` + dots + `"`, "a = '''\n'" + dots + "'''", "a = [" + strings.Repeat(`"10.0.0.1:1",`, tomlMarksMax) + "]"} {
		if _, err := decodeTOML(text); err != nil {
			t.Errorf("%.20q…: %v", text, err)
		}
	}
	if 2*len(settingTable) > tomlMarksMax {
		t.Errorf("tomlMarksMax is too small for a file with all %d settings", len(settingTable))
	}
}

func TestConfigInLatin1(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	os.WriteFile(path, []byte("# r\xe9glages\nmax_up = '1M' # d\xe9bit\n"), 0o600)
	err := Save(path, map[string]any{"max_up": "2M"})
	if got, _ := os.ReadFile(path); err != nil || string(got) != "# r\xe9glages\nmax_up = \"2M\" # d\xe9bit\n" {
		t.Errorf("with such comments, the file is saved as %q, %v", got, err)
	}
	os.WriteFile(path, []byte("\nalias = 'Ren\xe9'\n"), 0o600)
	if _, err = readFile(path); err == nil || !strings.Contains(err.Error(), "line 2") || !strings.Contains(fault.Of(err).Hint, "UTF-8") {
		t.Errorf("with such a value: %v, want the line and the remedy", err)
	}
}
