package config

import (
	"slices"
	"strconv"
	"strings"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// A flag that keeps something private is obeyed or refused. Other flags that a running peer lacks only cause a warning.

// restrictingValues has the value with which a switch keeps something private.
var restrictingValues = map[string]bool{
	"no_lan":         true,
	"no_dht":         true,
	"no_relay":       true,
	"no_browsers":    true,
	"no_compression": true,
	"no_activity":    true,
	"no_serve":       true,
	"open_router":    false,
	"internet":       false,
	"ipfs":           false,
}

// isRestrictingFlag reports whether the command has a flag or a variable that keeps something private.
func (s *Settings) isRestrictingFlag(key string) bool {
	v := s.Values[key]
	if !v.IsExplicit() {
		return false
	}
	if key == "listen" {
		return listensOnlyOnLoopback(s.Listen)
	}

	restricting, isSwitch := restrictingValues[key]
	value, _ := strconv.ParseBool(strings.Join(v.Texts, "")) // Read has checked it
	return isSwitch && value == restricting
}

func listensOnlyOnLoopback(addrs []ma.Multiaddr) bool {
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) })
}

// CheckRestrictingFlags returns an error if a running peer would not obey a flag that keeps something private. ignored is a result of
// ListIgnoredSettings.
func (s *Settings) CheckRestrictingFlags(ignored []string, running PeerSettings, pid int, temporary bool) error {
	keys := slices.DeleteFunc(slices.Clone(ignored), func(key string) bool {
		return !s.isRestrictingFlag(key) || isObeyedAllTheSame(key, running)
	})
	if len(keys) == 0 {
		return nil
	}

	remedy := "to change its settings, " + s.HowToApply(keys, running, temporary)
	if s.AddsShares {
		remedy = "--unlisted keeps a share out of lists, and --to WHO gives it to one device only; " + remedy
	}
	return fault.Errorf(fault.Usage, "the running p2pshare (process %d) would not obey %s, so nothing was done", pid, strings.Join(s.NameSources(keys), ", ")).
		WithHint("%s", remedy)
}

// isObeyedAllTheSame reports whether a peer keeps a restriction although its setting has another value.
func isObeyedAllTheSame(key string, running PeerSettings) bool {
	isLoopback := func(text string) bool {
		a, err := ma.NewMultiaddr(text)
		return err == nil && manet.IsIPLoopback(a)
	}

	texts := running["listen"].Values
	return key == "listen" && len(texts) > 0 && !slices.ContainsFunc(texts, func(text string) bool { return !isLoopback(text) })
}
