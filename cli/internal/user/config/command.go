package config

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// AfterJoin is called when config set has saved a setting that can make shares available to other networks.
type AfterJoin func(*console.Console, *cobra.Command) error

// Command returns the command p2pshare config.
func Command(con *console.Console, afterJoin AfterJoin) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config [KEY…]",
		Short: "Show, explain or change the settings",
		Long: `A setting comes from its flag, otherwise from its environment variable, otherwise
from config.toml in the data directory. Without any of them it has its default. With
KEYs the command explains these settings; with -q it prints only their values.`,
		Example: `  p2pshare config                 # list the settings
  p2pshare config max_up          # explain one
  p2pshare config set max_up 10M  # limit the upload rate`,
		Args: console.ExpectArgs("KEYs of settings", 0, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			isGet := len(args) > 1 && args[0] == "get"         // scripts read its lines, so they end with the origin of the value
			if isGet || (len(args) > 1 && args[0] == "show") { // accept these words, because git config has them
				args = args[1:]
				if len(args) == 2 {
					args = []string{args[0] + "=" + args[1]}
				}
			}
			if len(args) == 2 && (args[1] == "true" || args[1] == "false" || strings.ContainsAny(args[1], "/.:0123456789")) { // the second argument is a value, not a key
				args = []string{args[0] + "=" + args[1]}
			}
			keys := make([]string, len(args))
			for i, arg := range args {
				key, err := parseSettingKey(cmd, arg)
				if err != nil {
					return err
				}
				keys[i] = key
			}
			s, err := Read(con, cmd)
			if err != nil {
				return err
			}
			for _, row := range append([]setting{{key: "home"}}, settingTable...) {
				understood := ""
				if !isGet {
					understood = s.describeAsUnderstood(row.key)
				}
				switch {
				case len(keys) == 0 && row.key == obsoleteKey && !con.JSON:
				case len(keys) == 0:
					printSetting(con, row, s, understood)
				case !slices.Contains(keys, row.key):
				case con.Quiet && !con.JSON:
					fmt.Fprintln(con.Out, share.Escape(s.valueOrDefaultText(row)))
				case row.key == "home":
					printSetting(con, row, s, understood)
				default:
					explainSetting(con, row, s, understood)
				}
			}
			if len(keys) == 0 {
				noteConfigFile(con, s)
			}
			if !con.Quiet && !con.JSON {
				warnAboutRunningPeer(cmd.Context(), con, s)
			}
			return nil
		},
	}
	AddDaemonAndRelayFlags(cmd)
	cmd.AddCommand(setCommand(con, afterJoin), unsetCommand(con), applyCommand(con))
	return cmd
}

// parseSettingKey returns the key of a setting. The user may name it by its key, its flag or its environment
// variable. For KEY=VALUE it returns an error with a hint, because only config set changes settings.
func parseSettingKey(cmd *cobra.Command, text string) (string, error) {
	keys := append([]string{"home"}, Keys()...)
	text, value, sets := strings.Cut(text, "=")
	key := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(text, "--"), "-", "_"))
	key = strings.TrimPrefix(key, "p2pshare_")
	switch known := slices.Contains(keys, key) || key == obsoleteKey; {
	case known && !sets:
		return key, nil
	case known:
		return "", console.UsageError(cmd, "config KEY only shows a setting").WithHint("%s", howToSetHint(key, value))
	}
	e := console.UsageError(cmd, "unknown key %q", text)
	if near := fault.Nearest(key, keys); len(near) > 0 {
		return "", e.WithHint("did you mean %s?", strings.Join(near, " or "))
	}
	return "", e.WithHint("known keys are %s", strings.Join(keys[1:], ", "))
}

func howToSetHint(key, value string) string {
	i := slices.IndexFunc(settingTable, func(s setting) bool { return s.key == key })
	if i < 0 { // the data directory can't be set in the settings file, because it contains that file
		return homeHint
	}
	if value == "" || settingTable[i].kind == secretSetting { // don't print a secret, because terminals keep their output
		value = "-"
	}
	return "to change it: p2pshare config set " + key + " " + fault.QuoteForShell(value)
}

// printSetting prints a value as it was typed, with its origin. understood may be empty.
func printSetting(con *console.Console, row setting, s *Settings, understood string) {
	v := s.Values[row.key]
	if !con.JSON {
		widest := slices.MaxFunc(Keys(), func(a, b string) int { return len(a) - len(b) })
		line := fmt.Sprintf("%-*s %s  (%s)  %s", len(widest), row.key, share.Escape(cmp.Or(s.valueOrDefaultText(row), "-")), v.from, understood)
		fmt.Fprintln(con.Out, strings.TrimSpace(line))
		return
	}
	line := struct {
		Key     string `json:"key"`
		Value   any    `json:"value"`
		From    string `json:"from"`
		Default string `json:"default,omitempty"` // set only for a text setting without a value
	}{row.key, v.Text(), v.from.String(), ""}
	if row.kind == textSetting && len(v.Texts) == 0 {
		line.Default = s.valueOrDefaultText(row)
	}
	switch row.kind {
	case listSetting:
		line.Value = append([]string{}, v.Texts...)
	case boolSetting:
		line.Value = v.Text() == "true" || v.Text() == "1"
	}
	con.BufferJSON(line)
}

func explainSetting(con *console.Console, row setting, s *Settings, understood string) {
	if con.JSON {
		con.BufferJSON(struct {
			Key   string `json:"key"`
			Kind  string `json:"kind"`
			About string `json:"about"`
			Flag  string `json:"flag,omitempty"`
			Env   string `json:"env"`
		}{row.key, row.kind.String(), row.about, row.flagText(), row.envName()})
		return
	}
	printSetting(con, row, s, understood)
	for _, line := range human.Wrap(row.about, 76) {
		fmt.Fprintf(con.Out, "    %s\n", line)
	}
	elsewhere := row.envName()
	if flag := row.flagText(); flag != "" {
		elsewhere = flag + ", or " + elsewhere
	}
	fmt.Fprintf(con.Out, "    In %s it is %s; else %s.\n", FileName, row.kind, elsewhere)
}

func (s *Settings) valueOrDefaultText(row setting) string {
	switch v := s.Values[row.key]; {
	case len(v.Texts) > 0:
		return strings.Join(v.Texts, ", ")
	case row.kind == boolSetting && defaults[row.key] == "":
		return "false"
	case row.key == "alias":
		return s.Alias
	case row.key == "folder":
		return s.Folder
	}
	return defaults[row.key]
}

func noteConfigFile(con *console.Console, s *Settings) {
	if !con.JSON {
		con.PrintNote("p2pshare config set KEY VALUE saves a setting in %s; p2pshare config KEY explains one", share.Escape(s.FilePath()))
	}
}

// warnAboutRunningPeer warns about the settings that a running peer lacks. It starts no peer.
func warnAboutRunningPeer(ctx context.Context, con *console.Console, s *Settings) {
	if client, err := con.Connect(ctx, s.Home); err == nil {
		defer client.Close()
		if running, err := client.Config(ctx); err == nil && client.Hello().Service > api.ServiceHome {
			if keys := s.ListIgnoredSettings(running, false); len(keys) > 0 {
				con.PrintWarning("the running p2pshare (process %d) does not use %s; to change that, %s", client.Hello().PID,
					strings.Join(s.NameSources(keys), ", "), s.HowToApply(keys, running, client.Hello().Temporary))
			}
		}
	}
}
