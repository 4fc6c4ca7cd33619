package integration

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAddTellsWhoMayHaveItNow checks the warning when files that were restricted are shared with more peers.
func TestAddTellsWhoMayHaveItNow(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	p, bob := net[1], net[2]
	to := report.Scope{To: bob.ID()}
	p.Write(t, "docs/letter.txt", []byte("dear bob"))
	p.Write(t, "copy.txt", []byte("dear bob"))
	for _, step := range []struct {
		path  string
		scope report.Scope
		want  string // part of the warning; empty: there is none
	}{
		{"docs/letter.txt", to, ""},
		{"docs/letter.txt", to, ""},
		{"docs", report.Scope{}, "left out letter.txt: it is for "},
		{"docs", to, ""},
		{"copy.txt", report.Scope{LANOnly: true}, "letter.txt is shared with " + bob.ID().String() + " only, but the same content is now also shared with"},
		{"docs/letter.txt", to, "the same content is"},
		{"docs/letter.txt", report.Scope{To: p.ID()}, "it was shared with " + bob.ID().String() + " only and is now shared with you only"},
		{"docs/letter.txt", report.Scope{}, "it was shared with you only and is now shared with everybody"},
		{"docs/letter.txt", report.Scope{Unlisted: true}, ""},
		{"docs/letter.txt", report.Scope{}, "and is now shared with everybody"},
	} {
		var warned []string
		o := share.AddOptions{Scope: step.scope, DropRestrictions: true, Warn: func(s string) { warned = append(warned, s) }}
		if _, err := p.Lib.Add(t.Context(), filepath.Join(p.Folder, filepath.FromSlash(step.path)), o); err != nil {
			t.Fatal(err)
		}
		all := strings.Join(warned, "\n")
		if step.want == "" && step.path == "docs/letter.txt" && step.scope.Unlisted {
			continue // the copy has it too
		}
		if (step.want == "" && all != "") || !strings.Contains(all, step.want) {
			t.Errorf("add %s for %+v warned %q, want %q", step.path, step.scope, all, step.want)
		}
	}
	if _, err := p.Lib.Add(t.Context(), "", share.AddOptions{}); !errors.Is(err, report.ErrNotShareable) {
		t.Errorf("Add of no path: %v", err)
	}
	if _, err := p.Lib.Add(t.Context(), filepath.Join(p.Folder, "copy.txt"), share.AddOptions{Scope: report.Scope{To: "bob"}}); err == nil {
		t.Error("Add for what is no peer ID has no error")
	}
}

// TestAddTellsWhatItNoLongerLeavesOut checks the warning when a directory is added again with other options.
func TestAddTellsWhatItNoLongerLeavesOut(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "b.key", "c.tmp")
	for _, step := range []struct {
		options share.AddOptions
		want    []string
	}{
		{share.AddOptions{Watch: true, Exclude: []string{"*.key", "*.tmp"}}, nil},
		{share.AddOptions{Watch: true, Exclude: []string{"*.key"}}, []string{`"*.tmp" is no longer excluded`}},
		{share.AddOptions{Exclude: []string{"*.key"}}, []string{"it is no longer watched for changes"}},
		{share.AddOptions{}, []string{`"*.key" is no longer excluded`}},
		{share.AddOptions{}, nil},
	} {
		var warned []string
		step.options.DropRestrictions = true
		step.options.Warn = func(line string) { warned = append(warned, line) }
		librarytest.Add(t, l, dir, step.options)
		if !slices.Equal(warned, step.want) {
			t.Errorf("add with %q excluded warned %q, want %q", step.options.Exclude, warned, step.want)
		}
	}
}

// TestAddOfACommonFileIsQuiet: the same licence file is in a directory for a friend, and in others.
func TestAddOfACommonFileIsQuiet(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	private, public := t.TempDir(), t.TempDir()
	sharetest.WriteFile(t, private, "LICENSE", "as is")
	sharetest.WriteFile(t, public, "LICENSE", "as is")
	friend := sharetest.ID(t, sharetest.Key(t, 7))
	librarytest.Add(t, l, private, share.AddOptions{Scope: report.Scope{To: friend}})
	librarytest.Add(t, l, public, share.AddOptions{Warn: func(s string) { t.Errorf("warned: %s", s) }})
}

func TestFilesOfEditorsAreNoProblemOfAWatchedShare(t *testing.T) {
	t.Parallel()
	dir := sharetest.MakeFiles(t, t.TempDir(), "report.docx", "~$report.docx")
	s := librarytest.Add(t, librarytest.Open(t, share.Config{}), dir, share.AddOptions{Watch: true})
	if s.Files != 1 || s.ProblemCount != 0 {
		t.Errorf("the share has %d files and the problems %v, want one file and no problem", s.Files, s.Problems)
	}
}
