package config

import (
	"bufio"
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

func setCommand(con *console.Console, afterJoin AfterJoin) *cobra.Command {
	return &cobra.Command{
		Use:   "set KEY VALUE…",
		Short: "Save a setting in config.toml",
		Long: `A list takes several VALUEs, which replace the old ones. The VALUE - is read from
stdin, which keeps a secret out of the list of processes.

A running daemon applies the setting at once if it can. For bootstrap and network_key
it restarts. Otherwise the command says that the daemon needs a restart.

For bootstrap, the command also tries the device. If that does not answer, the setting
is saved, and the exit code is 7. If it has another network key, nothing is saved,
and the exit code is 9. The VALUE new for network_key makes a new key.`,
		Example: "  p2pshare config set max_up 10M\n  p2pshare config set bootstrap boot.example.org:4001\n  p2pshare config set network_key new",
		Args:    console.ExpectArgs("a KEY and its VALUE", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if key, value, ok := strings.Cut(args[0], "="); ok {
				args = slices.Concat([]string{key, value}, args[1:])
			} else if len(args) > 1 && args[1] == "=" {
				args = slices.Delete(args, 1, 2)
			}
			row, err := parseChangeableKey(cmd, args[0])
			if err != nil {
				return err
			}
			texts, err := readValueArgs(con, cmd, row, args[1:])
			if err != nil {
				return err
			}
			if err := runSet(con, cmd, row, texts); err != nil || !widensReach(row.key) {
				return err
			}
			return afterJoin(con, cmd)
		},
	}
}

func unsetCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "unset KEY…",
		Short:   "Remove settings from config.toml, so that they have their defaults",
		Example: "  p2pshare config unset max_up",
		Args:    console.ExpectArgs("at least one KEY", 1, -1),
		RunE:    func(cmd *cobra.Command, args []string) error { return runUnset(con, cmd, args) },
	}
	cmd.Flags().Bool("force", false, "has no effect") // scripts for release 0.7.0 may pass it
	cmd.Flags().MarkHidden("force")
	return cmd
}

func runUnset(con *console.Console, cmd *cobra.Command, args []string) error {
	home, err := FindHome(con, cmd)
	if err != nil {
		return err
	}
	values := map[string]any{}
	for _, arg := range args {
		row, err := parseChangeableKey(cmd, arg)
		if err != nil && hasAssignment(filepath.Join(home, FileName), arg) { // a misspelt key, which stops every command
			if err = Save(filepath.Join(home, FileName), map[string]any{arg: nil}); err == nil {
				printSaved(con, setting{key: arg}, nil, []string{})
				continue
			}
		}
		if err != nil {
			return err
		}
		values[row.key] = nil
	}
	return changeSettings(con, cmd, values, nil)
}

func hasAssignment(path, key string) bool {
	data, _ := os.ReadFile(path) // an unreadable file has none
	text, _ := share.DecodeText(data)
	_, _, _, found := findAssignment(string(text), key)
	return found
}

func parseChangeableKey(cmd *cobra.Command, text string) (setting, error) {
	key, err := parseSettingKey(cmd, text)
	if err != nil {
		return setting{}, err
	}
	if key == "home" {
		return setting{}, console.UsageError(cmd, "the data directory can't be saved in %s, because it contains that file", FileName).WithHint("%s", homeHint)
	}
	return findSetting(key), nil
}

const homeHint = "name it with --home DIR or P2PSHARE_HOME"

// valueMax limits a value that is read from stdin, in bytes.
const valueMax = 16 << 10

// readValueArgs returns the values in args, or those on stdin.
func readValueArgs(con *console.Console, cmd *cobra.Command, row setting, args []string) (texts []string, err error) {
	if slices.Equal(args, []string{"-"}) {
		text, err := readValueFromStdin(cmd.Context(), con, row)
		if err != nil {
			return nil, err
		}
		args = []string{text}
	} else if text := strings.Join(args, " "); hasNetworkKey(text) || (row.key == "api_token" && text != "") || (row.key == "proxy" && strings.Contains(text, "@")) {
		con.PrintNote("other users of this device could see the secret while this command ran; with the value -, it is read from stdin")
	}
	if row.kind == listSetting {
		args = strings.FieldsFunc(strings.Join(args, ","), func(r rune) bool { return r == ',' || r <= ' ' })
	}
	if _, isQuantity := findQuantity(row.key); isQuantity { // 20 Mbit/s needs no quotes
		args = []string{strings.Join(args, " ")}
	}
	texts = trimAndDropEmpty(args)
	switch {
	case len(texts) == 0:
		return nil, console.UsageError(cmd, "the value for %s is missing", row.key).WithHint("p2pshare config unset %s removes the setting", row.key)
	case len(texts) > 1 && row.kind != listSetting:
		return nil, console.UsageError(cmd, "%s takes one value, not %d", row.key, len(texts)).WithHint("put a value with spaces in quotes")
	}
	return texts, nil
}

func readValueFromStdin(ctx context.Context, con *console.Console, row setting) (string, error) {
	in := io.LimitReader(con.IO.In, valueMax)
	if con.IsInteractive() {
		text, _ := con.Ask(ctx, bufio.NewReaderSize(in, valueMax), row.key+": ") // the caller refuses an empty text
		return text, ctx.Err()
	}
	data, err := io.ReadAll(in)
	if err == nil {
		data, err = share.DecodeText(data) // PowerShell may add a byte order mark
	}
	return string(data), err
}

func runSet(con *console.Console, cmd *cobra.Command, row setting, texts []string) error {
	switch {
	case row.key == "bootstrap":
		return joinNetwork(con, cmd, strings.Join(texts, " "))
	case row.key == "network_key" && texts[0] == "new":
		return replaceNetworkKey(con, cmd)
	}
	value, err := checkValue(con, row, texts)
	if err != nil {
		return err
	}
	if isInternetSwitch(row.key) && value == true {
		if s, err := Read(con, cmd); err == nil && s.IsClosed() {
			return fault.Of(node.ErrClosedNetwork)
		}
	}
	return changeSettings(con, cmd, map[string]any{row.key: value}, nil)
}

// checkValue returns a setting's value for Save, or an error if a peer would not start with it.
func checkValue(con *console.Console, row setting, texts []string) (_ any, err error) {
	if slices.Contains(pathKeys, row.key) {
		texts[0], err = con.ExpandHome(texts[0])
		if err == nil {
			texts[0], err = console.AbsolutePath(texts[0])
		}
		if err != nil {
			return nil, err
		}
	}
	s, err := parseAlone(row, texts)
	if err != nil {
		return nil, fault.Of(err).AddHint("p2pshare config " + row.key + " explains the setting")
	}
	if _, err := s.ReadAPIToken(); err != nil {
		return nil, err
	}
	switch row.kind {
	case boolSetting:
		return strconv.ParseBool(texts[0])
	case listSetting:
		return texts, nil
	}
	return texts[0], nil
}

// parseAlone returns the default settings with one new value.
func parseAlone(row setting, texts []string) (*Settings, error) {
	s := &Settings{Values: map[string]Value{}}
	for _, other := range settingTable {
		s.Values[other.key] = Value{from: fromDefault}
	}
	s.Values[row.key] = hideSecret(row, Value{Texts: texts, from: fromNewValue})
	return s, s.parseValues()
}

// joinNetwork saves what a JoinLine contains, and reports whether the bootstrap peer has answered.
func joinNetwork(con *console.Console, cmd *cobra.Command, line string) error {
	j, err := ParseJoin(line)
	if err != nil {
		return err
	}
	s, err := readExcept(con, cmd, slices.Collect(maps.Keys(j.Values())))
	if err != nil {
		return err
	}
	j.NotePresentNetwork(s.Home)
	silent, err := j.tryThroughDaemon(cmd.Context(), con, s)
	if err != nil {
		return err
	}
	err = changeSettings(con, cmd, j.Values(), func() error {
		changes, err := j.RememberPeers(s.Home)
		for _, c := range changes {
			con.PrintWarning("%s; the new one is expected from now on", control.DescribeBootstrapChange(c))
		}
		for _, p := range j.Answered {
			text := "has answered; its network is open to everybody"
			if s.IsClosed() || !j.Key.IsZero() {
				text = "has answered, and has the same network key"
			}
			con.PrintResult(struct {
				Event string `json:"event"`
				Peer  string `json:"peer"`
			}{"joined", p.ID.String()}, "joined   the bootstrap peer %s %s", share.ShortPeer(p.ID), text)
		}
		return err
	})
	if err == nil && silent != nil {
		silent.Message = "the setting is saved, but " + silent.Message
		return silent
	}
	return err
}

// PrintJoinLine prints a JoinLine after a label, or alone with -q.
func PrintJoinLine(con *console.Console, label, line string) {
	if con.Quiet && !con.JSON {
		con.Out.WriteString(line + "\n")
		return
	}
	con.PrintResult(struct {
		Event string `json:"event"`
		Join  string `json:"join"`
	}{"join", line}, "%s%s", label, line)
}
