package cli

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/spf13/cobra"
)

// If only one command is built, its help and its errors must be the same as when all commands are built.
func TestSingleCommandBehavesLikeAllCommands(t *testing.T) {
	for _, row := range commandTable() {
		args := []string{"--json", "--home", t.TempDir(), row.name}
		one := new(app).rootCommand(args...)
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
				err, hint := root.Execute(), ""
				if e := (*fault.Error)(nil); errors.As(err, &e) {
					hint = e.Hint
				}
				return fmt.Sprint(err, hint, out.String())
			}
			if got, want := output(new(app).rootCommand(args...)), output(new(app).rootCommand()); got != want {
				t.Errorf("%s %s: %q, want %q", row.name, more, got, want)
			}
		}
	}
	for _, args := range [][]string{nil, {"help", "get"}, {"gte", "x"}, {"--peer", "get", "add"}, {"-q", "get"}} {
		if made := len(new(app).rootCommand(args...).Commands()); made < len(commandTable()) {
			t.Errorf("%q: %d commands are made, want all", args, made)
		}
	}
}
