// Package config reads, checks and saves the user's settings, and has the command config. It starts no peer, except a
// temporary one that tries a bootstrap peer.
//
// A setting comes from its flag, otherwise from its environment variable, otherwise from config.toml in the data directory.
// A command adds the flags with [AddNetworkFlags], and calls [Read] when it runs.
//
// table.go lists the settings. A new one needs a row there, a field in [Settings], and a line in parse.go. A size, a
// rate or a span also needs a row in quantity.go, which prints it as it was understood. running.go
// compares the settings of a command with those of a peer that is running already. set.go and apply.go change
// settings, and join.go has the line with which a device joins the network of a bootstrap peer.
package config

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Settings are the checked settings of one command. settingTable explains each of them.
type Settings struct {
	Home   string           // absolute path of the data directory
	Values map[string]Value // the text and the origin of each setting, by its key
	CommandOptions

	Listen        []ma.Multiaddr
	Announce      []ma.Multiaddr
	Bootstrap     []ma.Multiaddr  // each ends in /p2p/ID, except for dnsaddr addresses
	Peers         []peer.AddrInfo // the ID may be empty; it is then learned when connecting
	NetworkKey    node.NetworkKey // zero: the network is open
	NoLAN         bool
	LANPort       int // 0: the default
	NoDHT         bool
	NoRelay       bool
	NoBrowsers    bool
	Router        node.RouterPolicy
	Relay         node.RelayConfig
	IPFS          bool
	Internet      bool // also use the Mainline DHT
	MainlineNodes []string
	IPFSPeers     []peer.AddrInfo // nil: the built-in ones
	MaxUp         int64           // bytes a second; 0: no limit
	MaxDown       int64
	MaxRepair     int64         // 0: the default; negative: no limit
	Scrub         time.Duration // 0: the default
	CacheMax      int64         // bytes; 0: the default
	KeepOld       time.Duration // 0: the default
	Capacity      int64         // bytes; 0: half of the free space
	Alias         string
	API           netip.AddrPort // zero: the port is chosen at the first start and then kept
	APIHosts      []string
	Metrics       netip.AddrPort // zero: none
	Pprof         bool
	LogFile       string      // absolute path; empty: stderr
	LogLevel      *slog.Level // nil: depends on -v
	Folder        string      // absolute path where the web interface saves files; empty if it is not set and the user has no home directory
	Language      string      // tag of the web interface's language; empty: that of the browser
	WebPage       string      // URL of the page that opens links in any browser; empty: none
	Inbox         share.InboxPolicy
	AcceptLeft    int64 // bytes of sealed offers that others may leave here; 0: none
	PartialOK     bool
	Timeout       time.Duration // 0: none

	NoCompression bool
	NoYielding    bool
	NoActivity    bool
	NoServe       bool
	Muted         bool // the setting no_notifications

	apiToken string // token set by the user; ReadAPIToken also reads the setting api_token_file
}

// CommandOptions is what a command adds to the user's settings. The command sets them before it connects to a peer.
type CommandOptions struct {
	Recovery *seal.Recovery // opens sealed files instead of this peer's key; nil: see sealed.Config

	SharesNothing  bool // with --ipfs, a daemon may join the IPFS network for this command, because the command announces no shares
	LimitsItself   bool // the command sends its --max-down with its request
	AddsShares     bool // the command adds shares, even if it needs no network
	Stays          bool // the command runs until Ctrl-C; see connect.RunAndStay
	ReceivesOffers bool // the command waits for offers, even if the setting inbox turns them off

	OwnFolder string // the folder that the command syncs or follows
	SyncsAll  bool   // the command is about all synced folders

	PrepareStop func(again bool, port uint16) (stop func(), err error) // see control.Config; set by connect.RunWithRestarts
	Turn        *flock.Flock                                           // the right to start the next peer; set by connect.RunWithRestarts

	peersInRequest   bool // the command's request contains the peers, so a daemon asks them as well
	webPageInRequest bool // the command's request contains the web page, so a daemon uses it as well
}

// Value is a setting as the user has written it, and its origin.
type Value struct {
	Texts  []string // at most one value, except for a list
	from   origin
	secret string // the value of a secretSetting, for which Texts has a placeholder
}

// Text returns the value as one text. The entries of a list are separated by commas.
func (v Value) Text() string { return strings.Join(v.Texts, ",") }

// IsFromFlag reports whether the value was given as a flag.
func (v Value) IsFromFlag() bool { return v.from.override == control.LockedByFlag }

// IsExplicit reports whether the value was given to one process, as a flag or a variable.
func (v Value) IsExplicit() bool { return v.from.override != "" }

// IsSet reports whether the user has given a setting a value.
func (s *Settings) IsSet(key string) bool { return len(s.Values[key].Texts) > 0 }

// FilePath returns the path of config.toml.
func (s *Settings) FilePath() string { return filepath.Join(s.Home, FileName) }

// TakePeersForRequest returns the addresses in the setting "peer". The caller adds them to its request, so that a
// running daemon asks these peers first. Call it before connecting, or the command warns that --peer is ignored.
func (s *Settings) TakePeersForRequest() []string {
	s.peersInRequest = true
	return s.Values["peer"].Texts
}

// TakeWebPageForRequest returns the setting "web_page". The caller adds it to its request, so that a running daemon
// uses this page as well.
func (s *Settings) TakeWebPageForRequest() string {
	s.webPageInRequest = true
	return s.WebPage
}

// LacksWANChoice reports whether the user has not yet chosen how to find peers on other networks. A command may then ask
// whether to use IPFS.
func (s *Settings) LacksWANChoice() bool {
	hasOwnWay := len(s.Bootstrap) > 0 || len(s.Peers) > 0 || s.IsClosed()
	return s.Values["ipfs"].from == fromDefault && !hasOwnWay && !s.NoDHT
}
