package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/spf13/cobra"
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
	for program, v := range map[string]service{bad: {}, "/b": {home: bad}, "/c": {settings: []string{bad}}, "/d": {system: true, writes: []string{bad}}} {
		if got, err := v.unitText(program); err == nil {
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
	for name, v := range map[string]service{
		"user":   {home: "/home/ann/p2p 100%"},
		"system": {home: systemHome, system: true},
		"moved":  {home: "/srv/p2p share", system: true},
		"given":  {home: "/srv/100% $x", system: true, writes: []string{"/srv/100% $x", `/srv/"files"`}},
		"person": {home: "/home/ann/p2p", system: true, user: "root", settings: []string{`P2PSHARE_ALIAS=Ann's "50%" \ $HOME`}},
	} {
		unit, err := v.unitText("/bin/true")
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

// The directories of a system service that is installed again belong to its dynamic user.
func TestServiceIsInstalledAgain(t *testing.T) {
	home, folder := t.TempDir(), t.TempDir()
	for _, dir := range []string{home, folder} {
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "film.mkv"), nil, 0o600), os.Chown(dir, 62345, 62345)); err != nil {
			t.Skip(err) // only root can give a directory away
		}
	}
	v := service{system: true, home: home, folder: folder}
	if err := v.chooseUserAndDirs(); err != nil || v.user != "" || !slices.Equal(v.writes, []string{home, folder}) {
		t.Errorf("the service's user is %q, and it writes to %q, %v", v.user, v.writes, err)
	}
}

// Each command must have a manual page, without text that roff would take for a macro.
func TestManPages(t *testing.T) {
	a := &app{}
	var visit func(cmd *cobra.Command)
	pages := 0
	macros := []string{".TH ", ".SH ", ".TP", ".B ", ".BR ", ".PP", ".nf", ".fi"}
	visit = func(cmd *cobra.Command) {
		pages++
		page := manPage(cmd)
		for line := range strings.Lines(page) {
			if strings.HasPrefix(line, "'") {
				t.Errorf("%s: %q", cmd.CommandPath(), line)
			}
			known := !strings.HasPrefix(line, ".")
			for _, m := range macros {
				known = known || strings.HasPrefix(line, m)
			}
			if !known {
				t.Errorf("%s: %q", cmd.CommandPath(), line)
			}
		}
		for _, part := range []string{".SH NAME\n", ".SH SYNOPSIS\n", ".SH EXIT STATUS\n"} {
			if !strings.Contains(page, part) {
				t.Errorf("%s lacks %q", cmd.CommandPath(), part)
			}
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(a.rootCommand())
	if pages < 30 {
		t.Errorf("%d pages", pages)
	}
	if got, want := escapeRoff(".x -y it's \\z\n'q"), "\\&.x \\-y it\\(aqs \\ez\n\\(aqq"; got != want {
		t.Errorf("escapeRoff = %q, want %q", got, want)
	}
}

func TestLogFileIsRotated(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l := &logFile{path: path}
	if err := l.open(); err != nil {
		t.Fatal(err)
	}
	line := []byte(strings.Repeat("x", 1<<20-1) + "\n")
	for range 40 {
		if _, err := l.Write(line); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.close(); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path, path + ".1"} {
		info, err := os.Stat(name)
		if err != nil || info.Size() > logMax || info.Size() == 0 || info.Mode().Perm() != 0o600 && os.PathSeparator == '/' {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

// Each setting needs an explanation that fits the width.
func TestSettingsAreExplained(t *testing.T) {
	for _, row := range settingTable {
		if len(row.about) < 40 || !strings.HasSuffix(row.about, ".") {
			t.Errorf("%s is explained by %q", row.key, row.about)
		}
		for _, line := range wrapText(row.about, 76) {
			if len(line) > 76 {
				t.Errorf("%s: %q", row.key, line)
			}
		}
	}
}
