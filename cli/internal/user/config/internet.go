package config

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/p2pshare/p2pshare/node"
)

// isInternetSwitch reports whether a setting is one of the two that start the public networks.
func isInternetSwitch(key string) bool { return key == "ipfs" || key == "internet" }

// widensReach reports whether a setting can make shares available to other networks.
func widensReach(key string) bool {
	return isInternetSwitch(key) || slices.Contains([]string{"bootstrap", "open_router", "announce"}, key)
}

// SharesGoFar reports whether the settings make new shares available to other networks.
func (s *Settings) SharesGoFar() bool {
	hasOpenPort := s.Router == node.RouterAlways || node.Anywhere(s.Announce)
	return len(s.Bootstrap) > 0 || s.IPFS || hasOpenPort
}

// parseInternet must run before the setting ipfs is parsed, because internet is its default.
func (s *Settings) parseInternet() error {
	if err := parseSetting(s, "internet", &s.Internet, parseBool); err != nil {
		return err
	}
	if s.Values["ipfs"].from == fromDefault {
		s.Values["ipfs"] = s.Values["internet"]
	}
	if v := s.Values["mainline_nodes"]; len(v.Texts) == 0 && v.from != fromDefault { // the user does not want the built-in ones
		return s.invalidValueError("mainline_nodes", "", errors.New("it is empty"))
	}
	return parseList(s, "mainline_nodes", &s.MainlineNodes, parseMainlineNode)
}

// nameInternetFlag returns the flag that has switched IPFS on.
func (s *Settings) nameInternetFlag() string {
	v := s.Values["ipfs"]
	if v.IsFromFlag() {
		return v.from.name
	}
	return v.from.String()
}

func parseMainlineNode(text string) (string, error) {
	host, port, _ := net.SplitHostPort(text) // both are empty after an error
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" {
		return "", errors.New("not HOST:PORT, like dht.example.org:6881")
	}
	if ip, err := netip.ParseAddr(host); err == nil && (!ip.Is4() || !ip.IsGlobalUnicast() || ip.IsPrivate()) {
		return "", errors.New("not a public IPv4 address")
	}
	return text, nil
}

// InternetValues returns the values for Save that switch both public networks.
func InternetValues(on bool) map[string]any { return map[string]any{"internet": on, "ipfs": nil} }

// SaveInternet saves the setting internet in place of ipfs.
func (s *Settings) SaveInternet(on bool) error {
	if s.IsClosed() && on {
		return node.ErrClosedNetwork
	}
	if err := s.CheckNotOverridden(InternetValues(on)); err != nil {
		return err
	}
	return Save(s.FilePath(), InternetValues(on))
}
