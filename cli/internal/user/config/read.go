package config

import (
	"cmp"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// Read reads and checks all settings. The flag takes precedence over the environment, config.toml and
// the default, in this order. The error for an invalid value names the setting and its origin.
func Read(con *console.Console, cmd *cobra.Command) (*Settings, error) {
	return readExcept(con, cmd, nil)
}

// readExcept is like Read, but ignores some keys of config.toml, so that a wrong value does not prevent its replacement.
func readExcept(con *console.Console, cmd *cobra.Command, ignored []string) (*Settings, error) {
	home, err := findDataDirectory(con, cmd)
	if err != nil {
		return nil, err
	}
	isFirst := con.Home == "" // later calls may come from other goroutines
	if isFirst {
		con.Home = home.Text()
	}
	s, err := readInHome(con, cmd, home, ignored)
	if err == nil && isFirst && !con.JSON {
		s.noteZeroAsDefault(con, cmd)
	}
	return s, err
}

func readInHome(con *console.Console, cmd *cobra.Command, home Value, ignored []string) (*Settings, error) {
	s := &Settings{Home: home.Text(), Values: map[string]Value{"home": home}}
	file, err := readFile(s.FilePath())
	if err != nil {
		return nil, err
	}
	for _, key := range ignored {
		delete(file, key)
	}
	for _, row := range settingTable {
		s.Values[row.key] = readSettingValue(con, cmd, row, file)
	}
	for _, key := range pathKeys {
		for _, text := range s.Values[key].Texts {
			if _, err := con.ExpandHome(text); err != nil {
				return nil, s.invalidValueError(key, text, err)
			}
		}
	}
	s.Folder, err = findDownloadFolder(con, s.Values["folder"])
	if err != nil {
		return nil, err
	}
	return s, s.parseValues()
}

// Reread returns s with what config.toml says now, because the user may have saved a setting while the command ran.
// If the file has become invalid, it returns s, so that the command can continue.
func Reread(con *console.Console, s *Settings) *Settings {
	file, err := readFile(s.FilePath())
	if err != nil {
		return s
	}
	values := maps.Clone(s.Values)
	for _, row := range settingTable {
		if !values[row.key].IsExplicit() {
			values[row.key] = readSettingValue(con, new(cobra.Command), row, file)
		}
	}
	next, err := s.withValues(values)
	if err == nil && !values["folder"].IsExplicit() {
		next.Folder, err = findDownloadFolder(con, values["folder"])
	}
	if err != nil {
		return s
	}
	return next
}

// withValues returns settings for the same command with other values.
func (s *Settings) withValues(values map[string]Value) (*Settings, error) {
	next := &Settings{Home: s.Home, Values: values, CommandOptions: s.CommandOptions, Folder: s.Folder}
	return next, next.parseValues()
}

// readSettingValue reads a setting from the first source that has it, and expands a leading ~ in paths.
func readSettingValue(con *console.Console, cmd *cobra.Command, row setting, file map[string][]string) Value {
	v := readRawSetting(con, cmd, row, file)
	if slices.Contains(pathKeys, row.key) {
		for i, text := range v.Texts {
			if path, err := con.ExpandHome(text); err == nil {
				v.Texts[i] = path
			}
		}
	}
	return hideSecret(row, v)
}

func readRawSetting(con *console.Console, cmd *cobra.Command, row setting, file map[string][]string) Value {
	if f := cmd.Flags().Lookup(row.flagName()); f != nil && f.Changed && f.Annotations[commandOnly] == nil {
		return Value{Texts: trimAndDropEmpty(console.FlagValues(f)), from: fromFlag(row.flagName())}
	}
	if text := con.IO.Env(row.envName()); text != "" {
		texts := []string{text}
		if row.kind == listSetting {
			texts = strings.Split(text, ",")
		}
		return Value{Texts: trimAndDropEmpty(texts), from: fromVariable(row.envName())}
	}
	if texts, ok := file[row.key]; ok {
		return Value{Texts: trimAndDropEmpty(texts), from: fromFile}
	}
	return Value{from: fromDefault}
}

func trimAndDropEmpty(texts []string) []string {
	var kept []string
	for _, t := range texts {
		t = strings.TrimSpace(t)
		if t != "" {
			kept = append(kept, t)
		}
	}
	return kept
}

// FindHome returns the absolute path of the data directory, for a command that needs no other setting.
func FindHome(con *console.Console, cmd *cobra.Command) (string, error) {
	home, err := findDataDirectory(con, cmd)
	return home.Text(), err
}

// IsHomeGiven reports whether a flag or a variable names the data directory.
func IsHomeGiven(con *console.Console, cmd *cobra.Command) bool {
	return readSettingValue(con, cmd, setting{key: "home"}, nil).Text() != ""
}

func findDataDirectory(con *console.Console, cmd *cobra.Command) (Value, error) {
	v := readSettingValue(con, cmd, setting{key: "home"}, nil)
	if _, err := con.ExpandHome(v.Text()); err != nil {
		return v, err
	}
	if v.Text() == "" {
		data := con.IO.Env("XDG_DATA_HOME")
		if runtime.GOOS == "windows" {
			data = cmp.Or(data, con.IO.Env("LocalAppData"))
		} else if home := con.IO.Env("HOME"); data == "" && home != "" {
			data = filepath.Join(home, ".local", "share")
		}
		if data == "" {
			return v, console.GeneralUsageError("the home folder is unknown").WithHint("name a data directory with --home DIR or P2PSHARE_HOME")
		}
		v.Texts = []string{filepath.Join(data, "p2pshare")}
	}
	abs, err := filepath.Abs(v.Text()) // another reading of ".." would give the device a new identity
	v.Texts = []string{abs}
	return v, err
}

// findDownloadFolder returns the absolute path for a value of the setting folder.
func findDownloadFolder(con *console.Console, v Value) (string, error) {
	if v.Text() == "" {
		return DefaultFolder(con), nil
	}
	return v.makeAbsolute(v.Text())
}

// makeAbsolute returns the absolute path for a text of v. A path in config.toml keeps the place that it had in earlier releases.
func (v Value) makeAbsolute(text string) (string, error) {
	if v.from == fromFile {
		return filepath.Abs(text)
	}
	return share.AbsolutePath(text)
}

// DefaultFolder returns the default of the setting folder: p2pshare in the user's home directory, or "" if there is no
// home directory.
func DefaultFolder(con *console.Console) string {
	dir := con.UserHome()
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "p2pshare")
}
