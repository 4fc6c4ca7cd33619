package health

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/findingtest"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

func TestEachFileThatWasSetAsideIsReported(t *testing.T) {
	home := t.TempDir()
	write := func(name string) string {
		at := filepath.Join(home, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o700), os.WriteFile(at, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		return at
	}
	for _, name := range []string{"followed/abc/follow.json", "groups/abc/later.json", "later.json", "networks.json", "port"} {
		if err := osfile.SetAside(write(name)); err != nil {
			t.Fatal(err)
		}
	}
	write("car.damaged-door.jpg") // a file of the user
	var subjects []string
	for _, f := range findSetAsideFiles(home) {
		findingtest.CheckKey(t, f)
		subjects = append(subjects, f.Subject)
	}
	if want := []string{"follow.json", "groups/abc/later.json", "later.json", "networks.json", "port"}; !slices.Equal(subjects, want) {
		t.Errorf("the findings are about %q, want %q", subjects, want)
	}
}

func TestReplacedFileIsReportedWithItsResult(t *testing.T) {
	for file, want := range map[string]string{
		"api.port":                   "new port",
		"api.token":                  "new token",
		"groups/abc/group.json":      "with the copy",
		"groups/abc/group.json.copy": "with the original",
		"groups/abc/ages.json":       "expire late",
		"sealed/abc/last-sealed-abc": "earlier version",
	} {
		f := describeSetAside(file, file+osfile.DamagedMark)
		findingtest.CheckKey(t, f)
		if f.Subject != filepath.Base(file) || !strings.Contains(f.Message, want) {
			t.Errorf("the finding for %s is %+v, want its name and %q", file, f, want)
		}
	}
}
