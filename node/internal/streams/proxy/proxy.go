// Package proxy opens TCP connections through a SOCKS5 or HTTP proxy, with the settings that curl takes from the
// environment. Connections to the local network never use the proxy. The package does not know what they carry.
//
// proxy.go decides which connections use the proxy, and dial.go opens them.
package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// Variables lists the environment variables that name a proxy, in curl's order of precedence.
var Variables = []string{"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"}

// Proxy is a proxy and its exceptions. The methods of a nil Proxy connect directly.
type Proxy struct {
	url        *url.URL // has a port; nil if broken is set
	broken     error    // why no connection can be made; a direct one would go against the user's wish
	exceptions []string // the entries of NO_PROXY, in lower case
}

// FromEnv returns the proxy that the environment names, or nil. preferred, if not empty, replaces the URL in the
// variables. If the URL is invalid, every connection through the proxy fails with the reason.
func FromEnv(env func(string) string, preferred string) *Proxy {
	name := "the setting proxy"
	text := preferred
	for _, variable := range Variables {
		if text == "" {
			name = variable
			text = strings.TrimSpace(env(variable))
		}
	}
	exceptions := strings.FieldsFunc(strings.ToLower(cmp.Or(env("no_proxy"), env("NO_PROXY"))), func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
	if text == "" || slices.Contains(exceptions, "*") {
		return nil
	}
	u, err := parseURL(text)
	if err != nil {
		err = fmt.Errorf("in %s can't be used: %w", name, err)
	}
	return &Proxy{url: u, broken: err, exceptions: exceptions}
}

// CheckURL returns an error if text is not the URL of a supported proxy. The error does not contain the password.
func CheckURL(text string) error {
	_, err := parseURL(text)
	return err
}

func parseURL(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		return nil, errors.New("not a URL like http://USER:PASSWORD@HOST:PORT, with %-codes for special characters")
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return nil, errors.New("its port is above 65535")
	}
	port := "1080"
	switch u.Scheme {
	case "http", "socks5", "socks5h":
	case "socks": // GNOME's name for it
		u.Scheme = "socks5"
	case "https":
		port = "443"
	default:
		return nil, errors.New("only http://, https://, socks5:// and socks5h:// are supported")
	}
	return &url.URL{Scheme: u.Scheme, User: u.User, Host: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))}, nil
}

// String returns the URL without the user's name and password. It is empty if the URL is invalid.
func (p *Proxy) String() string {
	if p == nil || p.url == nil {
		return ""
	}
	return p.url.Scheme + "://" + p.url.Host
}

// localDomains are the endings of host names that belong to a local network.
var localDomains = []string{"localhost", "local", "lan", "home.arpa", "internal"}

// Covers reports whether connections to a host name or an IP address go through the proxy.
func (p *Proxy) Covers(host string) bool {
	if p == nil {
		return false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return netaddr.IsPublic(ip) && !slices.ContainsFunc(p.exceptions, func(entry string) bool { return hasIP(entry, ip.Unmap()) })
	}
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	isIn := func(domain string) bool { return strings.HasSuffix("."+name, "."+strings.Trim(domain, ".")) }
	return strings.Contains(name, ".") && !slices.ContainsFunc(localDomains, isIn) && !slices.ContainsFunc(p.exceptions, isIn)
}

// hasIP reports whether an entry of NO_PROXY is ip, or a network that contains it.
func hasIP(entry string, ip netip.Addr) bool {
	if network, err := netip.ParsePrefix(entry); err == nil {
		return network.Contains(ip)
	}
	one, err := netip.ParseAddr(strings.Trim(entry, "[]"))
	return err == nil && one == ip
}

// CoversAddr is Covers for the host with which a multiaddr begins.
func (p *Proxy) CoversAddr(a ma.Multiaddr) bool {
	if p == nil {
		return false
	}
	if ip, ok := netaddr.IPOf(a); ok {
		return p.Covers(ip.String())
	}
	return netaddr.HasHostName(a) && p.Covers(a[0].Value())
}
