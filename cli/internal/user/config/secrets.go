package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

const secretPlaceholder = "set, and not shown"

// hideSecret moves a secret out of v.Texts, so that code that prints the values can't reveal it. A network key leaves its
// fingerprint there, by which a command compares it with that of a running peer.
func hideSecret(row setting, v Value) Value {
	if row.kind != secretSetting || len(v.Texts) == 0 {
		return v
	}
	v.secret = v.Text()
	v.Texts = []string{secretPlaceholder}
	if key, err := node.ParseNetworkKey(v.secret); row.key == "network_key" && err == nil {
		v.Texts[0] += "; fingerprint " + key.String()
	}
	return v
}

// checkNoKeyExposed returns an error if a setting that is not secret contains a network key.
func (s *Settings) checkNoKeyExposed() error {
	for _, row := range settingTable {
		if v := s.Values[row.key]; slices.ContainsFunc(v.Texts, hasNetworkKey) {
			return console.GeneralUsageError("%s (%s) contains a network key, which others could read there", row.key, v.from).
				WithHint("type the line that the bootstrap peer has printed, as it is")
		}
	}
	return nil
}

// parseSecrets is parseValues for the secrets. Its errors do not contain them.
func (s *Settings) parseSecrets() (err error) {
	s.apiToken = s.Values["api_token"].secret
	if v := s.Values["proxy"]; v.secret != "" {
		if err := node.CheckProxyURL(v.secret); err != nil {
			return console.GeneralUsageError("proxy (%s): %s", v.from, err)
		}
	}
	v := s.Values["network_key"]
	if v.secret == "" && v.from != (origin{}) && v.from != fromDefault { // an open network would be the opposite of what was meant
		err = errors.New("it is empty")
	} else if v.secret != "" {
		s.NetworkKey, err = node.ParseNetworkKey(v.secret)
	}
	if err != nil {
		return console.GeneralUsageError("network_key (%s): %s", v.from, err).WithHint("%s", badKeyHint)
	}
	if s.IsClosed() && s.IPFS && s.Values["ipfs"].IsFromFlag() {
		return console.GeneralUsageError("%s: %s", s.nameInternetFlag(), node.ErrClosedNetwork).WithHint("%s", fault.LeaveClosedNetwork)
	}
	s.IPFS = s.IPFS && !s.IsClosed()
	s.Internet = s.Internet && !s.IsClosed()
	return nil
}

const badKeyHint = "copy the whole line from the bootstrap peer; for a new closed network, run p2pshare config set network_key new"

func hasNetworkKey(text string) bool {
	return strings.Contains(strings.ToLower(text), node.NetworkKeyPrefix)
}

// IsClosed reports whether the settings make the peer a member of a closed network.
func (s *Settings) IsClosed() bool { return !s.NetworkKey.IsZero() }

// DescribeAudience returns who may download a share. who is the text of its scope.
func (s *Settings) DescribeAudience(scope share.Scope, who string) string {
	if s.IsClosed() && scope.To == "" {
		return who + ", within your closed network"
	}
	return who
}

// FindProxy returns the proxy of the settings or of the environment, or nil.
func (s *Settings) FindProxy(con *console.Console) *node.Proxy {
	return node.ProxyFromEnv(con.IO.Env, s.Values["proxy"].secret)
}

// CheckNetworkKey returns an error if these settings have a network key that a running peer lacks. A warning would not do,
// because that peer would show the command's files and searches to outsiders.
func (s *Settings) CheckNetworkKey(running PeerSettings, pid int, temporary bool) error {
	if !s.IsClosed() || slices.Equal(running["network_key"].Values, s.Values["network_key"].Texts) {
		return nil
	}
	return fault.Errorf(fault.Refused, "the running p2pshare (process %d) is not in the closed network of %s", pid, s.NameSources([]string{"network_key"})[0]).
		WithHint("%s", s.HowToApply([]string{"network_key"}, running, temporary))
}
