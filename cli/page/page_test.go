package page

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPageLoadsNothing checks that the page is complete and that its policy allows no requests.
func TestPageLoadsNothing(t *testing.T) {
	html := HTML()
	if !bytes.Contains(html, []byte(`content="default-src 'none'; script-src 'sha256-`)) {
		t.Errorf("the page has no strict Content-Security-Policy")
	}
	if found := regexp.MustCompile(`<(script|img|iframe)[^>]* src=|<link[^>]* href="[^d]|@import`).Find(html); found != nil {
		t.Errorf("the page loads another file: %s", found)
	}
}

func TestWriteReplacesAnEarlierVersion(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "site")
	if err := Write(dir); err != nil {
		t.Fatal(err)
	}
	index := filepath.Join(dir, "index.html")
	if err := os.WriteFile(index, []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := Write(dir); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(index)
	if err != nil || !bytes.Equal(got, HTML()) {
		t.Errorf("index.html has %d bytes, %v; want the page with %d bytes", len(got), err, len(HTML()))
	}
	if _, err := os.Stat(filepath.Join(dir, "icon.svg")); err != nil {
		t.Error(err)
	}
}

// needModules skips a test that needs Node.js and the modules of package-lock.json.
func needModules(t *testing.T) {
	t.Helper()
	testset.Long(t, "needs Node.js")
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("needs Node.js")
	}
	if _, err := os.Stat("node_modules/.package-lock.json"); err != nil { // npm writes this file last
		t.Skip("needs the modules of the page: run npm ci --ignore-scripts in cli/page")
	}
}

// The build fails if the page is too large.
func TestPageIsBuiltFromItsSources(t *testing.T) {
	needModules(t)
	built := filepath.Join(t.TempDir(), "index.html")
	if out, err := exec.Command("node", "build.js", built).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want, err := os.ReadFile(built)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(HTML(), want) {
		t.Error("dist/index.html differs from its sources: run npm run build in cli/page")
	}
}

func TestModulesOfThePage(t *testing.T) {
	needModules(t)
	// Without the flag, a timer that a test leaves behind keeps node running.
	if out, err := exec.Command("node", "--test", "--test-force-exit", "src/**/*.test.js").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
