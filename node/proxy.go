package node

import (
	"github.com/p2pshare/p2pshare/node/internal/streams/proxy"
)

type (
	// Proxy is a SOCKS5 or HTTP proxy for connections to the internet; see Config.Proxy. Its method String returns its
	// URL without the password, and Covers reports whether it is used for a host.
	Proxy = proxy.Proxy
	// ProxyError is the reason why a connection through a Proxy could not be opened. Its field Proxy is the URL without
	// the password, and Err is the cause.
	ProxyError = proxy.Error
)

// ProxyFromEnv returns the proxy that curl would use for HTTPS, or nil. env is usually os.Getenv. A preferred URL, if
// not empty, replaces the one in the environment. If the URL is invalid, every connection through the proxy fails.
func ProxyFromEnv(env func(string) string, preferred string) *Proxy {
	return proxy.FromEnv(env, preferred)
}

// CheckProxyURL returns an error if text is not the URL of a supported proxy. The error does not contain the text.
func CheckProxyURL(text string) error { return proxy.CheckURL(text) }

// Proxy returns Config.Proxy.
func (n *Node) Proxy() *Proxy { return n.cfg.Proxy }
