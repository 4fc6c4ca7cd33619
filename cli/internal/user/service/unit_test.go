package service

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestUnitWord(t *testing.T) {
	for word, want := range map[string]string{
		"/usr/bin/p2pshare": `"/usr/bin/p2pshare"`,
		`/a b/"c"\d`:        `"/a b/\"c\"\\d"`,
		"/100%/$HOME":       `"/100%%/$$HOME"`,
	} {
		if got := quoteForUnit(word); got != want {
			t.Errorf("quoteForUnit(%q) = %s, want %s", word, got, want)
		}
	}
	const bad = "/a\nExecStartPre=/bin/evil"
	for program, inst := range map[string]installation{bad: {}, "/b": {home: bad}, "/c": {settings: []string{bad}}, "/d": {system: true, writes: []string{bad}}} {
		if got, err := inst.unitText(program); err == nil {
			t.Errorf("a line break becomes %q", got)
		}
	}
}

// systemd must accept all lines of the unit files.
func TestUnitsAreVerifiedBySystemd(t *testing.T) {
	testset.Long(t, "takes much processor time")
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not there")
	}
	for name, inst := range map[string]installation{
		"user":   {home: "/home/ann/p2p 100%"},
		"system": {home: systemHome, system: true},
		"moved":  {home: "/srv/p2p share", system: true},
		"given":  {home: "/srv/100% $x", system: true, writes: []string{"/srv/100% $x", `/srv/"files"`}},
		"person": {home: "/home/ann/p2p", system: true, user: "root", settings: []string{`P2PSHARE_ALIAS=Ann's "50%" \ $HOME`}},
	} {
		unit, err := inst.unitText("/bin/true")
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), unitName)
		if err := os.WriteFile(path, []byte(unit), 0o644); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command(analyze, "verify", "--man=no", path).CombinedOutput()
		// Ignore problems of other units on this machine.
		for line := range strings.Lines(string(out)) {
			if strings.Contains(line, unitName) {
				t.Errorf("%s: %s", name, line)
			}
		}
		if err != nil && len(out) == 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}
