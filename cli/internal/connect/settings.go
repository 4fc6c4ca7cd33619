package connect

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
)

// reconcileSettings warns about settings that have no effect, because the running peer has others. It refuses flags that
// restrict. Another exception is ipfs, if that needs no consent for the shares of others: the peer is then told to join the IPFS network. If onlyFlags is
// true, variables and config.toml are not compared. The result is nil if the peer does not report its settings.
func reconcileSettings(ctx context.Context, con *console.Console, use *Session, onlyFlags bool) (config.PeerSettings, error) {
	s := use.Settings
	hello := use.Hello()
	if hello.Service == api.ServiceHome { // the peer is offline, and runs only for one short command
		return nil, nil
	}
	running, err := use.Config(ctx)
	if err != nil {
		return nil, nil // the command's own request reports the error
	}
	ignored := s.ListIgnoredSettings(running, onlyFlags)
	if err := s.CheckRestrictingFlags(ignored, running, hello.PID, hello.Temporary); err != nil {
		return nil, err
	}
	if s.LimitsItself && hello.Version == con.Version {
		ignored = slices.DeleteFunc(ignored, func(key string) bool { return key == "max_down" })
	}
	use.ipfsObstacle = s.FindIPFSObstacle(ignored)
	joins := s.IPFS && use.ipfsObstacle == nil && (s.SharesNothing || (s.Stays && hello.Temporary))
	if joins {
		ignored = slices.DeleteFunc(ignored, func(key string) bool { return key == "ipfs" || key == "internet" })
		if err := JoinIPFS(ctx, con, use, control.IPFSRequest{Now: true, Mainline: s.Internet}); err != nil && s.Values["ipfs"].IsExplicit() {
			ignored = append(ignored, "ipfs")
		}
	}
	if len(ignored) > 0 && con.IsFirstTime("ignored settings") {
		con.PrintWarning("%s ignored: the running p2pshare (process %d) has its own settings; to change them, %s",
			strings.Join(s.NameSources(ignored), ", "), hello.PID, s.HowToApply(ignored, running, hello.Temporary))
	}
	return running, nil
}

// checkNetworkKey returns an error if the command would use the network through a peer that lacks its network key.
func checkNetworkKey(ctx context.Context, use *Session, need Need) error {
	s := use.Settings
	hello := use.Hello()
	if !s.IsClosed() || hello.Service == api.ServiceHome || (need.service == api.ServiceHome && !s.AddsShares) {
		return nil
	}
	running, err := use.Config(ctx)
	if err != nil {
		return err
	}
	return s.CheckNetworkKey(running, hello.PID, hello.Temporary)
}

// settingsStore saves what the user changes in the web interface: in config.toml, and in the file by which the
// system starts a daemon.
type settingsStore struct {
	*config.Settings // as the peer was started
	con              *console.Console
	helper           bool // the peer is a bootstrap peer
}

func (st settingsStore) findAutostart() service.Autostart {
	if st.helper { // the file would start an ordinary daemon
		return service.Autostart{Lock: control.SettingLock{By: control.LockedUnsupported}}
	}
	return service.FindAutostart(st.con.IO.Env, st.Home)
}

func (st settingsStore) Read() (*control.Settings, error) {
	ipfs, err := st.SwitchIPFS(nil)
	if err != nil { // the user must still see the other settings; a change reports the error
		ipfs = st.IPFS
	}
	start := st.findAutostart()
	locked := control.SettingLocks{
		Alias:     st.FindOverride("alias"),
		Folder:    st.FindOverride("folder"),
		Language:  st.FindOverride("language"),
		MaxUp:     st.FindOverride("max_up"),
		MaxDown:   st.FindOverride("max_down"),
		IPFS:      st.FindOverride("ipfs"),
		Autostart: start.Lock,
		Activity:  st.FindOverride("no_activity"),
		Serve:     st.FindOverride("no_serve"),
		Bootstrap: cmp.Or(st.FindOverride("bootstrap"), st.FindOverride("network_key")),
	}
	locked.Notifications = st.FindOverride("no_notifications")
	menus := service.FindMenus(st.con.IO.Env, st.Home)
	if st.helper || !menus.IsSupported() {
		locked.Menus.By = control.LockedUnsupported
	}
	saved := config.Reread(st.con, st.Settings)
	bootstrap := saved.Values["bootstrap"].Texts
	return &control.Settings{IPFS: ipfs, Internet: saved.Internet, Autostart: start.IsEnabled(), Menus: menus.IsEnabled(), Bootstrap: bootstrap, ClosedNetwork: saved.IsClosed(), File: st.FilePath(), Locked: locked,
		NeedsRestart: !slices.Equal(bootstrap, st.Values["bootstrap"].Texts) || saved.NetworkKey.String() != st.NetworkKey.String()}, nil
}

// tryNetwork implements control.Config.TryNetwork.
func (st settingsStore) tryNetwork(ctx context.Context, line string) (attempt control.JoinAttempt, err error) {
	if err := st.CheckNotOverridden(map[string]any{"bootstrap": nil, "network_key": nil}); err != nil {
		return attempt, err
	}
	if strings.TrimSpace(line) == "" {
		return control.JoinAttempt{Save: func() error { return config.Save(st.FilePath(), map[string]any{"bootstrap": nil}) }}, nil
	}
	j, err := config.ParseJoin(line)
	if err != nil {
		return attempt, err
	}
	attempt.Save = func() error {
		j.NotePresentNetwork(st.Home)
		if err := config.Save(st.FilePath(), j.Values()); err != nil {
			return err
		}
		_, err := j.RememberPeers(st.Home)
		return err
	}
	attempt.Groups = j.ListAffectedGroups(st.Home)
	attempt.Silent, err = j.Try(ctx, st.con, config.Reread(st.con, st.Settings))
	attempt.Answered = j.Answered
	return attempt, err
}

func (st settingsStore) Save(req control.SettingsRequest) error {
	values := map[string]any{}
	for key, text := range map[string]*string{"alias": req.Alias, "folder": req.Folder, "language": req.Language} {
		if text != nil {
			values[key] = *text
		}
	}
	for key, rate := range map[string]*int64{"max_up": req.MaxUp, "max_down": req.MaxDown} {
		if rate != nil {
			values[key] = human.ExactRate(*rate)
		}
	}
	if req.Activity != nil {
		values["no_activity"] = !*req.Activity
	}
	if req.Serve != nil {
		values["no_serve"] = !*req.Serve
	}
	if req.Notifications != nil {
		values["no_notifications"] = !*req.Notifications
	}
	if req.Internet != nil {
		maps.Copy(values, config.InternetValues(*req.Internet))
	}
	if req.IPFS != nil {
		values["ipfs"] = *req.IPFS
	}
	if err := st.CheckNotOverridden(values); err != nil {
		return err
	}
	if req.Menus == nil {
		return st.saveWithAutostart(req, values)
	}
	if st.helper {
		return fault.Errorf(fault.Refused, "a bootstrap peer can't be shown in menus").OfKind(fault.KindSettingLocked)
	}
	menus := service.FindMenus(st.con.IO.Env, st.Home)
	was := menus.IsEnabled()
	if _, err := menus.Switch(st.Settings, *req.Menus); err != nil {
		return err
	}
	err := st.saveWithAutostart(req, values)
	if err != nil {
		menus.Switch(st.Settings, was) // the first error is the one to report
	}
	return err
}

func (st settingsStore) saveWithAutostart(req control.SettingsRequest, values map[string]any) error {
	if req.Autostart == nil {
		return config.Save(st.FilePath(), values)
	}
	start := st.findAutostart()
	was := start.IsEnabled()
	if err := start.Switch(st.Settings, *req.Autostart); err != nil {
		return err
	}
	if err := config.Save(st.FilePath(), values); err != nil {
		return errors.Join(err, st.findAutostart().Switch(st.Settings, was))
	}
	return nil
}
