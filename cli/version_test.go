package cli

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionOfBuild(t *testing.T) {
	const commit = "498c2268f00dfeed498c2268f00dfeed498c2268"
	clone := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: modified}}
	}
	for _, c := range []struct {
		how, module string
		settings    []debug.BuildSetting
		suffix      string
	}{
		{"go run", "(devel)", nil, ""},
		{"go build in a clone", "v0.0.0-20261226163800-498c2268f00d", clone("false"), "+498c2268"},
		{"go build after an edit", "v0.0.0-20261226163800-498c2268f00d+dirty", clone("true"), "+498c2268.dirty"},
		{"go install of a tag", "v0.1.0", nil, ""},
		{"go install of a commit", "v0.0.0-20261226163800-498c2268f00d", nil, "+498c2268"},
		{"go install of a commit after a tag", "v0.1.1-0.20261226163800-498c2268f00d", nil, "+498c2268"},
	} {
		got := versionOfBuild(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings})
		if want := Version + c.suffix; got != want {
			t.Errorf("%s: the version is %q, want %q", c.how, got, want)
		}
	}
}

func TestProgramPrintsItsVersion(t *testing.T) {
	for command, want := range map[string]string{
		"version":        "p2pshare " + Version,
		"--version":      "p2pshare " + Version,
		"--json version": `{"version":"` + Version,
	} {
		if got := runCommand(t, strings.Fields(command)...); !strings.HasPrefix(got, want) {
			t.Errorf("%s prints %q, want %q at the beginning", command, got, want)
		}
	}
}

func TestChangelogHasASectionForTheVersion(t *testing.T) {
	text, err := os.ReadFile("../CHANGELOG.md")
	if err != nil || !strings.Contains(string(text), "\n## "+Version+"\n") {
		t.Errorf("CHANGELOG.md has no heading %s: %v", Version, err)
	}
}
