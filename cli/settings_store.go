package cli

import (
	"errors"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// settingsStore saves what the user changes in the web interface: in config.toml, and in the file by which the
// system starts a daemon.
type settingsStore struct {
	*settings // as the peer was started
	app       *app
	helper    bool // the peer is a bootstrap peer
}

func (st settingsStore) findAutostart() autostart {
	if st.helper { // the file would start an ordinary daemon
		return autostart{lock: control.SettingLock{By: control.LockedUnsupported}}
	}
	return chooseAutostart(runtime.GOOS, st.app.io.Env, "/", st.home)
}

func (st settingsStore) Read() (*control.Settings, error) {
	ipfs, err := st.readOrSaveIPFSSetting(nil)
	if err != nil { // the user must still see the other settings; a change reports the error
		ipfs = st.ipfs
	}
	start := st.findAutostart()
	return &control.Settings{IPFS: ipfs, Autostart: start.isEnabled(), File: st.configPath(), Locked: control.SettingLocks{
		Folder: st.findOverride("folder"), Language: st.findOverride("language"), MaxUp: st.findOverride("max_up"), MaxDown: st.findOverride("max_down"),
		IPFS: st.findOverride("ipfs"), Autostart: start.lock}}, nil
}

func (st settingsStore) Save(req control.SettingsRequest) error {
	values := map[string]any{}
	for key, text := range map[string]*string{"folder": req.Folder, "language": req.Language} {
		if text != nil {
			values[key] = *text
		}
	}
	for key, rate := range map[string]*int64{"max_up": req.MaxUp, "max_down": req.MaxDown} {
		if rate != nil {
			values[key] = formatRate(*rate)
		}
	}
	if req.IPFS != nil {
		values["ipfs"] = *req.IPFS
	}
	if err := st.checkNotOverridden(values); err != nil {
		return err
	}
	if req.Autostart == nil {
		return saveConfigValues(st.configPath(), values)
	}
	start := st.findAutostart()
	was := start.isEnabled()
	if err := st.app.switchAutostart(start, st.settings, *req.Autostart); err != nil {
		return err
	}
	if err := saveConfigValues(st.configPath(), values); err != nil {
		return errors.Join(err, st.app.switchAutostart(start, st.settings, was))
	}
	return nil
}

func (s *settings) configPath() string { return filepath.Join(s.home, configName) }

// findOverride returns the flag or the variable that overrides a key of config.toml, or the zero value.
func (s *settings) findOverride(key string) control.SettingLock {
	by, name, overridden := strings.Cut(s.values[key].from, " ")
	if !overridden {
		return control.SettingLock{}
	}
	return control.SettingLock{By: control.LockedBy(by), Name: name}
}

func (s *settings) checkNotOverridden(values map[string]any) error {
	for key := range values {
		if s.findOverride(key).By != "" {
			return fault.Errorf(fault.Refused, "this peer was started with %s from the %s, which overrides %s", key, s.values[key].from, configName).
				WithHint("start it without, or change it there").OfKind("setting_locked")
		}
	}
	return nil
}

// readOrSaveIPFSSetting saves on as the setting ipfs. If on is nil, it only reads the setting. It returns whether the peer
// will use the public IPFS network after its next start.
func (s *settings) readOrSaveIPFSSetting(on *bool) (onAtNextStart bool, err error) {
	if on != nil {
		values := map[string]any{"ipfs": *on}
		if err := s.checkNotOverridden(values); err != nil {
			return s.ipfs, err
		}
		return *on, saveConfigValues(s.configPath(), values)
	}
	if s.findOverride("ipfs").By != "" {
		return s.ipfs, nil
	}
	file, err := readConfig(s.configPath())
	onAtNextStart, _ = strconv.ParseBool(strings.Join(file["ipfs"], "")) // false if it is not set
	return onAtNextStart, err
}

// formatRate returns a rate as a person would write it into config.toml.
func formatRate(rate int64) string {
	for _, unit := range []string{"MB", "M", "kB", "K"} {
		if one, err := parseSize("1" + unit); err == nil && rate > 0 && rate%one == 0 {
			return strconv.FormatInt(rate/one, 10) + unit
		}
	}
	return strconv.FormatInt(rate, 10)
}

// parseLanguage checks only the form of a language's tag, so that config.toml also works with a version that
// lacks the language.
func parseLanguage(tag string) (string, error) {
	if len(tag) != 2 || slices.ContainsFunc([]byte(tag), func(c byte) bool { return c < 'a' || c > 'z' }) {
		return "", errors.New("not two letters like en, de, es or fr")
	}
	return tag, nil
}

func autostartLockedError(lock control.SettingLock) error {
	if lock.By == control.LockedUnsupported {
		return fault.Errorf(fault.Refused, "this peer can't start automatically here: that needs an ordinary daemon, and a desktop or systemd").OfKind("setting_locked")
	}
	return fault.Errorf(fault.Refused, "%s starts p2pshare, and can't be changed from here", share.Escape(lock.Name)).OfKind("setting_locked")
}
