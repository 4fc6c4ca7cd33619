package console

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestServiceLetsSystemdStartPrograms(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/systemd-run", []byte("#!/bin/sh\necho \"$@\" >\"$0.args\""), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	env := func(name string) string { return map[string]string{"DISPLAY": ":1"}[name] }
	err := startThroughSystemd(t.Context(), env, exec.Command("xdg-open", "/a/${HOME}"))
	args, _ := os.ReadFile(dir + "/systemd-run.args")
	if want := "--setenv=DISPLAY=:1 -- xdg-open /a/$${HOME}\n"; err != nil || !strings.HasSuffix(string(args), want) {
		t.Errorf("systemd-run got %q, %v; want the end %q", args, err, want)
	}
}
