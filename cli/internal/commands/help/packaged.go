package help

import (
	"strings"

	"github.com/spf13/cobra"
)

// PackagedFiles returns the man pages and the completion scripts, by their paths below a prefix such as /usr/local.
func PackagedFiles(root *cobra.Command) (map[string]string, error) {
	files := map[string]string{}
	for _, cmd := range documentedCommands(root) {
		files["share/man/man1/"+manName(cmd)+".1"] = manPage(cmd)
	}
	for _, shell := range shells {
		var b strings.Builder
		if err := writeCompletion(&b, root, shell.name); err != nil {
			return nil, err
		}
		files[shell.path] = b.String()
	}
	return files, nil
}

// shells lists the path of each shell's completion script below a prefix such as /usr/local.
// PowerShell loads no scripts automatically, so the user's profile must do it.
var shells = []struct{ name, path string }{
	{"bash", "share/bash-completion/completions/p2pshare"},
	{"zsh", "share/zsh/site-functions/_p2pshare"},
	{"fish", "share/fish/vendor_completions.d/p2pshare.fish"},
	{"powershell", "share/powershell/p2pshare.ps1"},
}
