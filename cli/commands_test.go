package cli

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// If only one command is built, its help and its errors must be the same as when all commands are built.
func TestSingleCommandBehavesLikeAllCommands(t *testing.T) {
	for _, row := range commandTable() {
		args := []string{"--json", "--home", t.TempDir(), row.name}
		one := newRootCommand(new(console.Console), args...)
		if made := len(one.Commands()); (made == 1) != (row.name != "man") {
			t.Errorf("%s: %d commands are made", row.name, made)
		}
		lines := [][]string{{"--help"}, {"--no-such-flag"}}
		if made := one.Commands(); len(made) == 1 && made[0].HasSubCommands() {
			lines = append(lines, []string{"nosuch"}, []string{"help", "nosuch"})
			for _, sub := range made[0].Commands() {
				lines = append(lines, []string{sub.Name(), "--help"}, []string{sub.Name(), "--no-such-flag"})
			}
		}
		for _, more := range lines {
			output := func(root *cobra.Command) string {
				var out bytes.Buffer
				root.SetOut(&out)
				root.SetErr(&out)
				root.SetArgs(slices.Concat(args, more))
				err := root.Execute()
				hint := ""
				if e := (*fault.Error)(nil); errors.As(err, &e) {
					hint = e.Hint
				}
				return fmt.Sprint(err, hint, out.String())
			}
			if got, want := output(newRootCommand(new(console.Console), args...)), output(newRootCommand(new(console.Console))); got != want {
				t.Errorf("%s %s: %q, want %q", row.name, more, got, want)
			}
		}
	}
	for _, args := range [][]string{nil, {"help", "get"}, {"gte", "x"}, {"--peer", "get", "add"}, {"-q", "get"}} {
		if made := len(newRootCommand(new(console.Console), args...).Commands()); made < len(commandTable()) {
			t.Errorf("%q: %d commands are made, want all", args, made)
		}
	}
}

func TestCodeAloneIsDownloaded(t *testing.T) {
	for args, want := range map[string]string{
		"4821-guitar-river-lamp":                                              "get 4821-guitar-river-lamp",
		"--home dir -q 4821 guitar river lamp -o x":                           "--home dir -q get 4821 guitar river lamp -o x",
		"code 4821-guitar-river-lamp":                                         "get code 4821-guitar-river-lamp",
		"get 4821-guitar-river-lamp":                                          "get 4821-guitar-river-lamp",
		"get 4821-guitar-river-lamp --literal":                                "get 4821-guitar-river-lamp --literal",
		"--json --timeout 9s get 4821-guitar-river-lamp -v":                   "--json --timeout 9s get 4821-guitar-river-lamp -v",
		"receive 4821-guitar-river-lamp --yes":                                "receive 4821-guitar-river-lamp --yes",
		"receive 4821 guitar river lamp":                                      "receive 4821 guitar river lamp",
		"--bootstrap 192.0.2.7:4001 get 4821-guitar-river-lamp":               "--bootstrap 192.0.2.7:4001 get 4821-guitar-river-lamp",
		"--ipfs --ipfs-peer /ip4/192.0.2.7/tcp/1 sync 4821-guitar-river-lamp": "--ipfs --ipfs-peer /ip4/192.0.2.7/tcp/1 sync 4821-guitar-river-lamp",
		"rm 4821-guitar-river-lamp":                                           "rm 4821-guitar-river-lamp",
		"":                                                                    "",
	} {
		if got := strings.Join(insertGetCommand(strings.Fields(args)), " "); got != want {
			t.Errorf("insertGetCommand(%s) = %s, want %s", args, got, want)
		}
	}
}
