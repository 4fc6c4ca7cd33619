package config

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// This file saves changed settings, and brings them to a running peer.

func applyCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "apply",
		Short: "Restart the daemon, so that it reads config.toml again",
		Long:  `Downloads continue afterwards. Open codes and links may end.`,
		Args:  console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := Read(con, cmd)
			if err != nil {
				return err
			}
			client, err := con.Connect(cmd.Context(), s.Home)
			if errors.Is(err, api.ErrNoPeer) {
				con.PrintNote("no daemon is running; the next one reads the settings when it starts")
				return nil
			} else if err != nil {
				return err
			}
			defer client.Close()
			return restartPeer(cmd.Context(), con, s, client)
		},
	}
}

// changeSettings saves values, calls saved unless it is nil, and makes a running peer use the values if that is possible.
func changeSettings(con *console.Console, cmd *cobra.Command, values map[string]any, saved func() error) error {
	home, err := FindHome(con, cmd)
	if err != nil {
		return err
	}
	if err := createHome(home); err != nil {
		return err
	}
	path := filepath.Join(home, FileName)
	before, _ := readFile(path) // Save reports an error that the change does not repair
	client, err := con.Connect(cmd.Context(), home)
	if err != nil && !errors.Is(err, api.ErrNoPeer) {
		return err
	}
	if client != nil {
		defer client.Close()
	}
	keys := slices.Sorted(maps.Keys(values))
	applied, err := applyAtOnce(cmd.Context(), client, values) // first, because the peer may refuse a value
	if err != nil {
		return err
	}
	lastNetwork := readSavedNetwork(home)
	groups, err := saveAndListGroups(home, values)
	if err != nil {
		return err
	}
	for _, key := range keys {
		printSaved(con, findSetting(key), values[key], before[key])
	}
	if saved != nil {
		if err := saved(); err != nil {
			return err
		}
	}
	noteIfNetworkLeft(con, home, lastNetwork)
	warnAboutGroups(con, home, groups)
	if len(applied) > 0 {
		printApplied(con, false, "the running p2pshare uses it now")
	}
	if client == nil || client.Hello().Service == api.ServiceHome {
		return nil
	}
	return applyByRestart(con, cmd, client, slices.DeleteFunc(keys, func(key string) bool {
		return slices.Contains(applied, key) || (values[key] == nil && before[key] == nil)
	}))
}

// createHome creates the data directory if it does not exist.
func createHome(dir string) error {
	if err := share.CheckMounted(dir, dir); err != nil || node.IsHome(dir) {
		return err
	}
	home, err := node.OpenHome(dir)
	if errors.Is(err, node.ErrHomeLocked) {
		return nil
	} else if err != nil {
		return err
	}
	return home.Close()
}

func printSaved(con *console.Console, row setting, value any, before []string) {
	result := struct {
		Event string `json:"event"`
		Key   string `json:"key"`
		Value any    `json:"value,omitempty"`
	}{"saved", row.key, value}
	text := "saved    " + row.key
	switch {
	case value == nil && before == nil:
		result.Event = "removed"
		text = "unset    " + row.key + " was not set in " + FileName
	case value == nil:
		result.Event = "removed"
		text = "removed  " + row.key
	case row.kind == secretSetting:
		result.Value = nil
	default:
		literal, _ := encodeTOMLValue(value) // Save has encoded it before
		text += " = " + literal
	}
	if typed, isText := value.(string); isText {
		s, _ := parseAlone(row, []string{typed}) // checkValue has parsed it before
		if understood := s.describeAsUnderstood(row.key); understood != "" {
			text += ": " + understood
		}
	}
	if list, ok := value.([]string); ok && slices.ContainsFunc(before, func(old string) bool { return !slices.Contains(list, old) }) {
		text += ", instead of " + strings.Join(before, ", ")
	}
	con.PrintResult(result, "%s", con.OutStyle().Rows(share.Escape(text)))
	if con.IO.Env(row.envName()) != "" {
		con.PrintWarning("the variable %s overrides %s in this shell", row.envName(), FileName)
	}
}

func printApplied(con *console.Console, restarted bool, text string) {
	con.PrintResult(struct {
		Event     string `json:"event"`
		Restarted bool   `json:"restarted"`
	}{"applied", restarted}, "applied  %s", text)
}

// applyAtOnce sends the values that a peer can change while it runs, and returns their keys. client may be nil.
func applyAtOnce(ctx context.Context, client *control.Client, values map[string]any) (applied []string, err error) {
	if client == nil || client.Hello().Service < api.ServiceServing {
		return nil, nil
	}
	var req control.SettingsRequest
	for key, value := range values {
		text, _ := value.(string)        // empty for the default
		rate, _ := human.ParseRate(text) // 0 for the default
		switch {
		case key == "folder":
			req.Folder = &text
		case key == "language":
			req.Language = &text
		case key == "max_up":
			req.MaxUp = &rate
		case key == "max_down":
			req.MaxDown = &rate
		case key == "no_notifications":
			req.Notifications = new(value != true)
		case key == "no_activity":
			req.Activity = new(value != true)
		case key == "no_serve":
			req.Serve = new(value != true)
		case key == "ipfs" && value == true && !client.Hello().Temporary:
			req.IPFS = new(true)
		case key == "internet" && value == true && !client.Hello().Temporary:
			req.Internet = new(true)
		default:
			continue
		}
		applied = append(applied, key)
	}
	if len(applied) == 0 {
		return nil, nil
	}
	_, err = client.ChangeSettings(ctx, req)
	if err != nil && (errors.Is(err, fault.ErrGone) || fault.Of(err).Kind == fault.KindSettingLocked) {
		return nil, nil // applyByRestart explains what to do
	}
	return applied, err
}

// applyByRestart restarts the peer for a new network, and otherwise says what it needs to use the saved keys.
func applyByRestart(con *console.Console, cmd *cobra.Command, client *control.Client, keys []string) error {
	s, err := Read(con, cmd)
	if err != nil {
		return err
	}
	hello := client.Hello()
	running, _ := client.Config(cmd.Context()) // nil for an earlier version, or if the peer has stopped
	keys = slices.DeleteFunc(keys, func(key string) bool {
		row := findSetting(key)
		theirs, known := running[key]
		if v := (Value{from: parseOrigin(theirs.From)}); v.IsExplicit() {
			con.PrintWarning("the running p2pshare (process %d) does not use it, because it was started with %s", hello.PID, v.from.name)
			return true
		}
		return slices.Contains(commandSettings, key) || (known && s.isForPeer(row) && key != "bootstrap" && !s.differsFromPeer(row, theirs))
	})
	if len(keys) == 0 {
		return nil
	}
	how := "p2pshare config apply restarts it"
	if slices.Contains(keys, "bootstrap") || slices.Contains(keys, "network_key") {
		err := restartPeer(cmd.Context(), con, s, client)
		if err == nil || fault.Of(err).Kind != fault.KindNoRestart {
			return err
		}
		how = fault.Of(err).Message + "; " + fault.Of(err).Hint
	} else if hello.Temporary {
		how = endCommandsHint
	}
	con.PrintWarning("the running p2pshare (process %d) uses %s only after a restart: %s", hello.PID, strings.Join(keys, " and "), how)
	return nil
}

const endCommandsHint = "end the commands that use it, and run them again"

// restartMax is how long a daemon may take to stop and to start again.
const restartMax = 2 * time.Minute

// restartPeer restarts the peer, and checks that it has the settings of config.toml afterwards.
func restartPeer(ctx context.Context, con *console.Console, s *Settings, old *control.Client) error {
	if err := old.Restart(ctx); err != nil && !errors.Is(err, fault.ErrGone) {
		switch e := fault.Of(err); {
		case e.Kind == fault.KindNoRestart && old.Hello().Temporary:
			return e.WithHint(endCommandsHint)
		case e.Kind == fault.KindNoRestart:
			return e.WithHint("when that has ended, run p2pshare config apply")
		}
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, restartMax)
	defer cancel()
	for range retry.Attempts(waiting, retry.Plan{Min: 10 * time.Millisecond, Max: 250 * time.Millisecond}) {
		running, restarted := askRestartedPeer(waiting, con, s.Home, old.Hello())
		if !restarted {
			continue
		}
		ignored := slices.DeleteFunc(s.ListIgnoredSettings(running, false), func(key string) bool {
			return s.Values[key].IsExplicit() || (Value{from: parseOrigin(running[key].From)}).IsExplicit()
		})
		if len(ignored) == 0 {
			printApplied(con, true, "the daemon has restarted")
			return nil
		}
		return fault.Errorf(fault.Failed, "the daemon could not start with %s, and keeps its earlier settings", strings.Join(s.NameSources(ignored), ", ")).
			WithHint("its output says why; correct the setting, and run p2pshare config apply")
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fault.Errorf(fault.Failed, "the daemon has not come back with the new settings").WithHint("its output says why; stop it, and start it again")
}

// askRestartedPeer returns the settings of the running peer, unless that is still the old one.
func askRestartedPeer(ctx context.Context, con *console.Console, home string, old api.Hello) (running PeerSettings, restarted bool) {
	client, err := con.Connect(ctx, home)
	if err != nil {
		return nil, false
	}
	defer client.Close()
	if now := client.Hello(); now.Service < old.Service || now.Started.Equal(old.Started) {
		return nil, false
	}
	running, err = client.Config(ctx)
	return running, err == nil
}
