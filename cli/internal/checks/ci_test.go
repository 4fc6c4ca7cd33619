package checks

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/rogpeppe/go-internal/txtar"
)

// failures is a Go module with tests that fail in different ways. Most of them fail only in the first run.
const failures = `
-- go.mod --
module example

go 1.26
-- once.go --
package example

import "os"

// Once reports whether it is called for the first time with this name.
func Once(name string) bool {
	f, err := os.OpenFile(os.Getenv("ONCE")+name, os.O_CREATE|os.O_EXCL, 0o600)
	f.Close()
	return err == nil
}
-- flaky/a_test.go --
package flaky

import (
	"example"
	"testing"
)

func TestAlone(t *testing.T) {
	if example.Once("alone") {
		t.Error("first output")
	}
}

func TestParts(t *testing.T) {
	t.Run("good", func(t *testing.T) {})
	t.Run("bad [1]", func(t *testing.T) {
		if example.Once("part") {
			t.Error("first output")
		}
	})
}
-- leaks/a_test.go --
package leaks

import (
	"example"
	"fmt"
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if example.Once("leak") {
		fmt.Println("a goroutine is left")
		code = 1
	}
	os.Exit(code)
}

func TestGood(t *testing.T) {}
-- hangs/a_test.go --
package hangs

import (
	"example"
	"testing"
)

func TestHangs(t *testing.T) {
	if example.Once("hang") {
		select {}
	}
}
-- broken/a_test.go --
package broken

import "testing"

func TestBroken(t *testing.T) { t.Error("always") }
-- panics/a_test.go --
package panics

import (
	"example"
	"testing"
)

func TestPanics(t *testing.T) {
	if example.Once("panic") {
		panic("once")
	}
}
-- races/a_test.go --
package races

import (
	"example"
	"testing"
)

func TestRaces(t *testing.T) {
	if !example.Once("race") {
		return
	}
	n, done := 0, make(chan bool)
	go func() { n++; close(done) }()
	n++
	<-done
}
-- unbuilt/a_test.go --
package unbuilt

var _ = missing
`

// A test that fails once must not reject a change. A data race or a panic always must.
func TestCIRepeatsFailedTests(t *testing.T) {
	testset.Long(t, "runs go test many times")
	if testing.Short() {
		t.Skip("starts no goroutines of p2pshare")
	}
	script, err := filepath.Abs(filepath.Join(root, ".ci", "test"))
	if err != nil {
		t.Fatal(err)
	}
	module := t.TempDir()
	for _, f := range txtar.Parse([]byte(failures)).Files {
		path := filepath.Join(module, f.Name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, f.Data, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		args  string
		ok    bool
		flaky []string // the tests that are listed
		says  string
	}{
		{"-timeout 5s -- ./flaky ./leaks ./hangs", true, []string{"flaky TestAlone", "flaky TestParts/bad_[1]", "leaks -", "hangs -"}, "== repeat example/leaks -"},
		{"-- ./flaky ./broken", false, []string{"flaky TestAlone", "flaky TestParts/bad_[1]"}, "failed three times: example/broken TestBroken"},
		{"-- ./panics", false, nil, "is not repeated"},
		{"-race -- ./races", false, nil, "is not repeated\nci: data race in example/races.TestRaces"},
		{"-- ./unbuilt", false, nil, "is not repeated"},
	} {
		t.Run(c.args, func(t *testing.T) {
			if strings.Contains(c.args, "-race") {
				if _, err := exec.LookPath("gcc"); err != nil {
					t.Skip("the race detector needs gcc")
				}
				t.Setenv("CGO_ENABLED", "1")
			}
			state := t.TempDir()
			list := filepath.Join(state, "list")
			cmd := exec.Command(script, strings.Fields(c.args)...)
			cmd.Dir = module
			cmd.Env = append(os.Environ(), "ONCE="+state+"/", "FLAKY="+list)
			out, err := cmd.CombinedOutput()
			if (err == nil) != c.ok || !strings.Contains(string(out), c.says) {
				t.Errorf("%v, want success: %v, and the output to contain %q:\n%s", err, c.ok, c.says, out)
			}
			listed, _ := os.ReadFile(list) // does not exist if no test is listed
			if got := strings.Count(string(listed), "\nflaky: "); got != len(c.flaky) {
				t.Errorf("%d tests are listed, want %d:\n%s", got, len(c.flaky), listed)
			}
			for _, test := range c.flaky {
				if before, _, found := strings.Cut(string(listed), "\nflaky: example/"+test+"\n"); !found || !strings.Contains(before, "FAIL") {
					t.Errorf("%s is not listed below its first output:\n%s", test, listed)
				}
			}
		})
	}
}
