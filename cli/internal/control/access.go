package control

import (
	"net/netip"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
)

// CheckToken returns an error if a user may not set this token. The error does not contain the token.
func CheckToken(token string) error { return access.CheckToken(token) }

// CheckHostName returns an error if name is not a plain host name.
func CheckHostName(name string) error { return access.CheckHostName(name) }

// ParseAddr parses the TCP address of the API or of the metrics: a port of 127.0.0.1, or an IP address with a port.
func ParseAddr(text string) (netip.AddrPort, error) { return access.ParseAddr(text) }
