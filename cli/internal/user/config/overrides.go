package config

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/spf13/cobra"
)

// ReadOverrides reads and checks only the flags and variables, for a daemon with the data directory home.
func ReadOverrides(con *console.Console, cmd *cobra.Command, home string) (*Settings, error) {
	s := &Settings{Home: home, Values: map[string]Value{}}
	for _, row := range settingTable {
		s.Values[row.key] = readSettingValue(con, cmd, row, nil)
	}
	return s, s.parseValues()
}

// OverridesAsVariables returns the settings that come from flags and variables, as P2PSHARE_KEY=VALUE, with absolute
// paths. It leaves out secrets.
func (s *Settings) OverridesAsVariables() (variables []string, err error) {
	if s.Values["network_key"].IsExplicit() {
		return nil, fault.Errorf(fault.Refused, "P2PSHARE_NETWORK_KEY can't be written into a file that others can read, and without it the network would be open").
			WithHint("save the key with p2pshare config set network_key -, and remove the variable")
	}
	return s.OverridesWithoutSecrets()
}

// OverridesWithoutSecrets is OverridesAsVariables for a process that inherits the secrets with the environment.
func (s *Settings) OverridesWithoutSecrets() (variables []string, err error) {
	for _, row := range settingTable {
		v := s.Values[row.key]
		if len(v.Texts) == 0 || v.from == fromFile || row.usage == "" { // secrets and the settings of other commands have no usage
			continue
		}
		text := v.Text()
		if slices.Contains(pathKeys, row.key) {
			text, err = console.AbsolutePath(text)
			if err != nil {
				return nil, err
			}
		}
		variables = append(variables, row.envName()+"="+text)
	}
	return variables, nil
}

// VariablesToFlags converts a result of OverridesAsVariables to flags.
func VariablesToFlags(variables []string) (flags []string) {
	for _, variable := range variables {
		name, text, _ := strings.Cut(strings.TrimPrefix(variable, "P2PSHARE_"), "=")
		row := findSetting(strings.ToLower(name))
		texts := []string{text}
		if row.kind == listSetting {
			texts = strings.Split(text, ",")
		}
		for _, text := range texts {
			flags = append(flags, row.flagText()+"="+text)
		}
	}
	return flags
}

// FindOverride returns the flag or the variable that overrides a key of config.toml, or the zero value.
func (s *Settings) FindOverride(key string) control.SettingLock {
	if v := s.Values[key]; v.IsExplicit() {
		return control.SettingLock{By: v.from.override, Name: v.from.name}
	}
	return control.SettingLock{}
}

// CheckNotOverridden returns an error if a flag or a variable overrides one of these keys, because saving it would
// have no effect.
func (s *Settings) CheckNotOverridden(values map[string]any) error {
	for key := range values {
		if s.FindOverride(key).By != "" {
			return fault.Errorf(fault.Refused, "p2pshare was started with %s from the %s, which overrides %s", key, s.Values[key].from, FileName).
				WithHint("start it without, or change it there").OfKind(fault.KindSettingLocked)
		}
	}
	return nil
}

// UnsavedNetworkLines returns the lines that config.toml lacks for the flags with which this command finds peers on
// other networks.
func (s *Settings) UnsavedNetworkLines() (lines []string) {
	saved, _ := readFile(s.FilePath()) // ignore the error, because the settings were read from this file
	for _, row := range settingTable {
		if v := s.Values[row.key]; s.findsOtherNetworksBy(row.key) && v.IsFromFlag() && len(saved[row.key]) == 0 {
			lines = append(lines, fileLine(row, v.Texts))
		}
	}
	return lines
}

// findsOtherNetworksBy reports whether this command needs a setting to find peers on other networks.
func (s *Settings) findsOtherNetworksBy(key string) bool {
	switch key {
	case "bootstrap":
		return true
	case "ipfs":
		return s.IPFS && !s.Internet // internet includes it
	case "ipfs_peer":
		return s.IPFS
	case "internet", "mainline_nodes":
		return s.Internet
	}
	return false
}
