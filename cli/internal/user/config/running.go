package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// All commands of a data directory use one peer, so their settings can differ from the peer's. Two rules apply:
//
//   - A command that uses a running peer warns about each of its settings that this peer lacks.
//   - The flags and variables of a temporary peer last while any command uses it. A command that starts the next temporary
//     peer inherits them. A daemon inherits nothing, because it outlasts these commands, so it waits for them instead.

// PeerSettings are the settings of a running peer, by their keys.
type PeerSettings map[string]control.ConfigValue

// commandSettings lists settings that each command applies itself, even if it uses a daemon.
var commandSettings = []string{"timeout", "capacity", "partial_ok", "sync"}

// limitingSettings lists settings with which a peer finds fewer others, so that the work of a running command may fail.
var limitingSettings = []string{"no_lan", "no_dht", "no_relay", "lan_port"}

// isForPeer reports whether a setting has an effect only if the peer has it. It is false for settings that the command
// applies itself, or sends with its request.
func (s *Settings) isForPeer(row setting) bool {
	switch row.key {
	case "peer":
		return !s.peersInRequest
	case "web_page":
		return !s.webPageInRequest
	case "network_key": // its placeholder has a fingerprint
		return true
	case "ipfs", "internet":
		return !s.IsClosed()
	}
	return row.kind != secretSetting && !slices.Contains(commandSettings, row.key)
}

// DescribeForPeer returns the settings of a peer that this command starts, for control.Config.Values. daemon
// is false for a temporary peer.
func (s *Settings) DescribeForPeer(daemon bool) (all []control.ConfigValue) {
	for _, row := range settingTable {
		v := s.Values[row.key]
		// Each command asks a temporary peer to join the IPFS network, so the next peer needs no flag for that.
		needed := !daemon && v.IsExplicit() && s.isForPeer(row) && !isInternetSwitch(row.key)
		all = append(all, control.ConfigValue{Key: row.key, Values: v.Texts, From: v.from.String(), Needed: needed})
	}
	return all
}

// comparableTexts returns the value of a setting in a form that is the same for all its spellings.
func (s *Settings) comparableTexts(row setting, texts []string) []string {
	text := strings.Join(texts, "")
	switch {
	case row.kind == listSetting:
		return slices.Sorted(slices.Values(texts))
	case row.kind == boolSetting && row.key != "open_router": // the default of open_router is neither true nor false
		on, _ := strconv.ParseBool(text) // false for the default
		text = strconv.FormatBool(on)
	case row.key == "max_up" || row.key == "max_down":
		rate, _ := human.ParseRate(text) // 0 for the default
		text = strconv.FormatInt(rate, 10)
	case row.key == "folder" && slices.Equal(texts, s.Values["folder"].Texts):
		text = s.Folder
	case text == "":
		text = defaults[row.key]
	case slices.Contains(pathKeys, row.key) && slices.Equal(texts, s.Values[row.key].Texts):
		if absolute, err := s.Values[row.key].makeAbsolute(text); err == nil {
			text = absolute
		}
	}
	return []string{text}
}

// includesValue reports whether one value of a setting has all that another one asks for. A list may have further entries.
func (s *Settings) includesValue(row setting, have, want []string) bool {
	have, want = s.comparableTexts(row, have), s.comparableTexts(row, want)
	return !slices.ContainsFunc(want, func(text string) bool { return !slices.Contains(have, text) }) && (len(want) > 0 || len(have) == 0)
}

// differsFromPeer reports whether a running peer lacks a setting of this command, or still has one that was removed from
// config.toml.
func (s *Settings) differsFromPeer(row setting, running control.ConfigValue) bool {
	mine := s.Values[row.key]
	switch {
	case !s.isForPeer(row) || (mine.from == fromDefault && running.From != FileName):
		return false
	case !mine.IsExplicit() && running.From == FileName:
		return !slices.Equal(s.comparableTexts(row, running.Values), s.comparableTexts(row, mine.Texts))
	}
	return !s.includesValue(row, running.Values, mine.Texts)
}

// ListIgnoredSettings returns the keys of this command's settings that have no effect with a running peer. If the peer's
// settings are unknown, these are all flags.
func (s *Settings) ListIgnoredSettings(running PeerSettings, onlyFlags bool) (ignored []string) {
	for _, row := range settingTable {
		theirs, known := running[row.key]
		isFlag := s.Values[row.key].IsFromFlag()
		isIgnored := isFlag && s.isForPeer(row)
		if known {
			isIgnored = (isFlag || !onlyFlags) && s.differsFromPeer(row, theirs)
		}
		if isIgnored {
			ignored = append(ignored, row.key)
		}
	}
	return ignored
}

// FindIPFSObstacle returns why a command must not make the running peer join the IPFS network, or nil. The user has then
// agreed only to another network, or has forbidden to ask the router.
func (s *Settings) FindIPFSObstacle(ignored []string) error {
	for _, key := range ignored {
		if key == "ipfs_peer" || key == "mainline_nodes" || (key == "open_router" && s.Router == node.RouterNever) {
			return fault.Errorf(fault.Refused, "the running p2pshare would ignore %s", s.NameSources([]string{key})[0])
		}
	}
	return nil
}

// NameSources returns the flag, the variable or the line of config.toml from which each setting comes.
func (s *Settings) NameSources(keys []string) (names []string) {
	for _, key := range keys {
		switch v := s.Values[key]; {
		case v.IsExplicit():
			names = append(names, v.from.name)
		case v.from == fromFile:
			names = append(names, key+" in "+FileName)
		default:
			names = append(names, "the removal of "+key+" from "+FileName)
		}
	}
	return names
}

// HowToApply returns what the user must do so that a running peer has these settings.
func (s *Settings) HowToApply(keys []string, running PeerSettings, temporary bool) string {
	if !slices.ContainsFunc(keys, func(key string) bool { return key != "max_up" && key != "max_down" }) {
		return "use p2pshare limits"
	}
	if temporary {
		return "end the commands that use it, and run this one again"
	}
	var lines, overrides []string
	for _, key := range keys {
		if v := s.Values[key]; v.IsExplicit() && key == "network_key" {
			lines = append(lines, `network_key = "…"`)
		} else if v.IsExplicit() {
			lines = append(lines, fileLine(findSetting(key), v.Texts))
		}
		if theirs := (Value{from: parseOrigin(running[key].From)}); theirs.IsExplicit() {
			overrides = append(overrides, theirs.from.name)
		}
	}
	how := "restart it"
	if len(lines) > 0 {
		how = fmt.Sprintf("write %s into %s and restart it", strings.Join(lines, " and "), share.Escape(s.FilePath()))
	}
	if len(overrides) > 0 {
		return how + " without " + strings.Join(overrides, " and ")
	}
	return how + ", for example with p2pshare config apply"
}

// FindTakeoverObstacle returns the setting because of which this command must not replace a temporary peer, as a part of
// a sentence about that peer. It returns "" if there is none. daemon is true if this command starts a daemon.
func (s *Settings) FindTakeoverObstacle(running PeerSettings, daemon bool) string {
	var with, without []string
	for _, row := range settingTable {
		mine := s.Values[row.key]
		theirs, known := running[row.key]
		switch {
		case !known || s.includesValue(row, mine.Texts, theirs.Values):
		case theirs.Needed && row.kind == secretSetting: // the next peer can't inherit it
			with = append(with, row.envName())
		case theirs.Needed && (daemon || (mine.IsExplicit() && row.kind != listSetting)):
			with = append(with, flagWithValues(row, theirs))
		case !daemon && !theirs.Needed && mine.IsExplicit() && slices.Contains(limitingSettings, row.key):
			without = append(without, mine.from.name)
		}
	}
	switch {
	case len(with) > 0:
		return "with " + strings.Join(with, " ")
	case len(without) > 0:
		return "without " + strings.Join(without, " and ")
	}
	return ""
}

// flagWithValues returns a setting of a peer as flags that can be typed.
func flagWithValues(row setting, v control.ConfigValue) string {
	flag := row.flagText()
	var words []string
	for _, text := range v.Values {
		if on, _ := strconv.ParseBool(text); row.kind == boolSetting && on {
			words = append(words, flag)
		} else if row.kind == boolSetting {
			words = append(words, flag+"=false")
		} else {
			words = append(words, flag, text)
		}
	}
	if len(words) == 0 {
		return flag + "="
	}
	return human.QuoteWords(words, fault.QuoteForShell)
}

// InheritSettings returns the settings of a temporary peer that continues the work of an earlier one. The command's own
// flags stay. flags names what the result has in addition to s.
func (s *Settings) InheritSettings(earlier PeerSettings) (next *Settings, flags []string, err error) {
	values := maps.Clone(s.Values)
	for _, row := range settingTable {
		mine, theirs := s.Values[row.key], earlier[row.key]
		if !theirs.Needed || isInternetSwitch(row.key) || row.kind == secretSetting || s.includesValue(row, mine.Texts, theirs.Values) || (mine.IsExplicit() && row.kind != listSetting) {
			continue
		}
		texts := theirs.Values
		if row.kind == listSetting {
			texts = slices.Concat(mine.Texts, slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(mine.Texts, text) }))
		}
		flags = append(flags, flagWithValues(row, theirs))
		values[row.key] = Value{Texts: texts, from: parseOrigin(theirs.From)}
	}
	if len(flags) == 0 {
		return s, nil, nil
	}
	next, err = s.withValues(values)
	if folder := earlier["folder"]; err == nil && folder.Needed && !s.Values["folder"].IsExplicit() {
		next.Folder = strings.Join(folder.Values, "") // the peer reports it as an absolute path
	}
	return next, flags, err
}
