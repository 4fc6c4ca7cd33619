package cli

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// Version is the version of this source code. CHANGELOG.md has a section for it.
const Version = "0.8.0"

// stamped is the result of programVersion in a release. The linker sets it; see package release.
var stamped string

// programVersion returns Version, and the commit if it is known. The commit tells two builds of one version apart, for
// example for the web interface, which reloads itself when the daemon has been replaced.
func programVersion() string {
	if stamped != "" {
		return stamped
	}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return Version
	}
	return versionOfBuild(build)
}

// pseudoVersion matches the version that Go gives to a commit without a tag.
var pseudoVersion = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})$`)
})

func versionOfBuild(build *debug.BuildInfo) string {
	commit := ""
	modified := false
	if m := pseudoVersion().FindStringSubmatch(build.Main.Version); m != nil { // go install MODULE@COMMIT records nothing else
		commit = m[1]
	}
	for _, s := range build.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			modified = s.Value == "true"
		}
	}
	return VersionOfCommit(commit, modified)
}

// VersionOfCommit returns the version that a build of a commit prints, for example 0.1.0+498c2268, or 0.1.0+498c2268.dirty
// if the source was modified. It returns Version if commit is empty.
func VersionOfCommit(commit string, modified bool) string {
	if commit == "" {
		return Version
	}
	version := fmt.Sprintf("%s+%.8s", Version, commit)
	if modified {
		version += ".dirty"
	}
	return version
}

func versionCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  console.ExpectArgs("", 0, 0),
		RunE: func(*cobra.Command, []string) error {
			if con.JSON {
				con.EmitJSON(struct {
					Version string `json:"version"`
					Go      string `json:"go"`
					OS      string `json:"os"`
					Arch    string `json:"arch"`
				}{programVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH})
				return nil
			}
			fmt.Fprintf(con.Out, "p2pshare %s %s %s/%s\n", programVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return nil
		},
	}
}
