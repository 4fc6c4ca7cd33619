package api

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// ParsePage reads the URL of a web page that opens links, and returns it in the form to which #LINK is
// appended. It accepts plain HTTP only for hosts on a local network, because others could change the page on
// its way over the internet.
func ParsePage(text string) (string, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return "", errors.New("not a web address, like https://share.example/")
	}
	if u.User != nil || u.RawQuery != "" || u.ForceQuery || strings.Contains(text, "#") {
		return "", errors.New("a web address without ?, # and a password is needed")
	}
	if addr, err := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && ((err == nil && !addr.IsPrivate() && !addr.IsLoopback() && !addr.IsLinkLocalUnicast()) || (err != nil && !IsLocalName(u.Hostname()))) {
		return "", errors.New("a page on the internet needs https://, because others could change it on its way")
	}
	u.Path = cmp.Or(u.Path, "/")
	return u.String(), nil
}

// CheckPage returns an error if the field web_page of a request is set and is not the URL of a page.
func CheckPage(text string) error {
	if _, err := ParsePage(text); err != nil && text != "" {
		return fault.Errorf(fault.Usage, "web_page %q: %s", text, err)
	}
	return nil
}

// localDomains are top-level domains that no website can have, because nobody can register a name there. They
// are reserved for local networks, or routers use them.
var localDomains = []string{"localhost", "local", "internal", "home.arpa", "test", "lan", "home", "corp"}

// IsLocalName reports whether a host name in lower case can exist only in a local network. Such a name has no
// dot, like "nas" or the name of a container, or it is in one of localDomains.
func IsLocalName(name string) bool {
	if !strings.Contains(name, ".") {
		return name != ""
	}
	return slices.ContainsFunc(localDomains, func(domain string) bool { return strings.HasSuffix(name, "."+domain) })
}
