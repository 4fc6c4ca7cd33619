package config

import (
	"slices"
	"strings"
)

// setting is one setting of the user. It is read from a flag (the key with - instead of _), an environment
// variable (P2PSHARE_ and the key in capitals), or config.toml.
type setting struct {
	key   string
	kind  settingKind
	usage string
	about string // explanation in the output of config: the purpose and the default
}

type settingKind int

const (
	textSetting settingKind = iota
	boolSetting
	listSetting   // several values: a repeated flag, a variable with commas, or an array in config.toml
	secretSetting // a text that is never printed and has no flag
)

func (k settingKind) String() string {
	return [...]string{"a string", "true or false", "an array of strings", "a string"}[k]
}

func (s setting) flagName() string { return strings.ReplaceAll(s.key, "_", "-") }

func (s setting) flagText() string {
	if s.kind == secretSetting {
		return ""
	}
	return "--" + s.flagName()
}

func (s setting) envName() string { return "P2PSHARE_" + strings.ToUpper(s.key) }

// settingTable lists the settings in display order. --timeout is a global flag. The flags of the other
// settings are added to commands by AddNetworkFlags, AddDaemonFlags and AddDaemonAndRelayFlags.
var settingTable = []setting{
	{"listen", listSetting, "listen on this `PORT` or multiaddr (repeatable; default: all interfaces)",
		"The addresses on which other devices reach this one. By default it listens on all interfaces, for TCP and QUIC on one port, which is chosen at the first start and then kept. A port alone means all interfaces, for TCP and QUIC. With port 0 the port is chosen at each start. With a loopback address only programs on this device can connect."},
	{"announce", listSetting, "tell others to reach this device at this `MULTIADDR` (repeatable)",
		"Addresses that a device can't detect, for example when a router forwards a port by a manual rule. A bootstrap peer in a cloud learns its public address from the devices that call it."},
	{"bootstrap", listSetting, "find others through this `DEVICE`: HOST:PORT or a multiaddr (repeatable)",
		"Devices with known addresses, through which this one joins the DHT: HOST:PORT, multiaddrs that end in /p2p/ID, or a dnsaddr, which is looked up in the DNS. None is built in. Without any, others are found on the local network, by links, and by the setting peer."},
	{"network_key", secretSetting, "",
		"The key of a closed network. Only devices with the same key then find this one, and get its public shares. The line that p2pshare bootstrap --closed prints saves it, and p2pshare config set network_key new makes another. It turns ipfs off. Only its fingerprint is shown, and it has no flag, because other users could read it in the list of processes."},
	{"proxy", secretSetting, "",
		"A proxy for connections to the internet, for example http://USER:PASSWORD@HOST:3128 or socks5h://HOST:1080. It replaces the variables HTTPS_PROXY and ALL_PROXY, which a service does not have. NO_PROXY still applies. It is never shown, because it may have a password."},
	{"peer", listSetting, "ask this `DEVICE` first: IP:PORT or a multiaddr (repeatable)",
		"Devices to connect to at the start, and to ask first for every name and ID. An address is IP:PORT, or a multiaddr. If it does not end in /p2p/ID, the device that answers there is accepted."},
	{"no_lan", boolSetting, "do not use multicast on the local network",
		"The device does not announce itself on the local network, does not listen for others there, and does not ask the router to forward a port."},
	{"lan_port", textSetting, "UDP `PORT` for multicast on the local network (default 42042)",
		"The UDP port of the multicast groups on the local network. Devices with different ports do not find each other."},
	{"no_dht", boolSetting, "do not use a DHT",
		"The device joins no DHT, not even that of IPFS. Its shares are found only on the local network, by links, and by the setting peer."},
	{"no_relay", boolSetting, "send and receive no files through relays",
		"Files then move only between devices that can connect directly. By default two devices that can't, for example because of their NATs, use a relay that carries files until there is a direct connection. The relay sees who they are and how much they transfer, but not the content."},
	{"no_browsers", boolSetting, "accept no connections from web pages",
		"Web pages can't connect to this device then, so nobody can download from it by a link that opens in a browser. By default it accepts them over WebRTC, on the UDP port of QUIC. The links of send and serve-link for browsers on the local network work anyway."},
	{"open_router", boolSetting, "ask the router to forward a port, so that devices on the internet can connect (default: with internet or bootstrap)",
		"With true, the device asks the router of its network to forward its port, by UPnP or NAT-PMP. Everybody on the internet who has its address can then download the public shares. With false, it never asks. By default it asks only while it uses the public IPFS network or has a bootstrap peer. With no_lan, it does not ask."},
	{"relay", textSetting, "carry at most `RATE` bytes of files a second for devices that can't connect directly; 0 for none (default 512K)",
		"Only for bootstrap peers. The data is encrypted from end to end, and the rate is shared fairly between networks. Devices that name this one with --bootstrap use it automatically."},
	{"relay_daily", textSetting, "carry at most `SIZE` a day for one network; 0 for no limit (default 50G)",
		"How much one network may transfer through this relay within 24 hours, sent and received. A network is 256 IPv4 addresses, or an IPv6 /48. Beyond that, the relay only helps to set up direct connections."},
	{"relay_block", listSetting, "carry nothing for this `DEVICE`: an ID, an IP address or a network (repeatable)",
		"Devices that may not use this relay: device IDs, IP addresses, and networks like 203.0.113.0/24."},
	{"internet", boolSetting, "also find devices through IPFS and BitTorrent",
		"With it, devices in different networks find each other without a server. It does what the setting ipfs does, unless that is set to false. Codes, contacts, synced folders and groups also use BitTorrent's Mainline DHT, whose nodes then see this device's address. Mainline stays off in a closed network and behind a proxy."},
	{"mainline_nodes", listSetting, "enter BitTorrent's network through this `NODE`, given as HOST:PORT, instead of the built-in ones (repeatable)",
		"Nodes of the Mainline DHT with public IPv4 addresses. They are asked only if the nodes that this device remembers do not answer. It has an effect only together with internet."},
	{"ipfs", boolSetting, "like --internet, but only through IPFS",
		"With it, devices without a common network or bootstrap peer find each other through the public IPFS network, and use its relays to reach devices behind routers. Its servers belong to strangers all over the world. They see this device's address, that it runs p2pshare, and hashes of the names and IDs that are shared and looked for. A server that guesses a name can recognize its hash. Shares for the local network only are not announced there. This device does no work for the IPFS network."},
	{"ipfs_peer", listSetting, "enter the IPFS network through this `MULTIADDR`, instead of the built-in ones (repeatable)",
		"Multiaddrs that end in /p2p/ID, for a private IPFS network, or where the built-in entry peers can't be reached. It has an effect only together with internet or ipfs."},
	{"max_up", textSetting, "limit uploads to this `RATE`, such as 10M or 20Mbit/s",
		"How many bytes of files this device sends in a second, shared fairly between the receivers. A rate in Mbit/s, Mbps or Mb/s is in bits. p2pshare config set also applies it to a running daemon."},
	{"max_down", textSetting, "limit downloads to this `RATE`, such as 10M",
		"How many bytes of files this device receives in a second. p2pshare config set also applies it to a running daemon."},
	{"no_compression", boolSetting, "send and receive files without compression",
		"By default, files are compressed on their way between two devices while the connection is the bottleneck and the data shrinks. With this setting the device neither sends nor receives compressed data. That saves processor time, and the amount of traffic no longer shows how well a file compresses."},
	{"no_yielding", boolSetting, "do not slow transfers down for others on the internet connection",
		"By default, a transfer between two devices watches the delay that it causes, and leaves a part of the internet connection to other traffic. With this setting, the uploads and downloads of this device take what they can get."},
	{"no_activity", boolSetting, "add nothing to the list of past transfers and messages",
		"By default, this device saves what it has sent and received, and p2pshare transfers and the web interface show that list. With this setting the list gets no new rows. p2pshare transfers --clear-history deletes the existing ones."},
	{"no_serve", boolSetting, "do not seed downloads and followed folders",
		"By default, other devices can get from this one what it has received by get, follow or the web interface. With this setting they get no new download, no followed folder, and nothing that was only opened in the web interface, the gateway or the drive. Earlier downloads stay until p2pshare rm, and get --serve still seeds one. Pins and synced folders are not affected."},
	{"max_repair", textSetting, "download at most `RATE` bytes a second for the copies of groups; 0 for no limit (default 100M)",
		"How many bytes this device downloads in a second for the copies that it keeps for groups, apart from max_down. A lower rate leaves more of the network to people. A higher rate replaces lost copies sooner."},
	{"scrub", textSetting, "verify each copy for groups at least every `SPAN`, for example 7d or 12h (default 7d)",
		"How often this device reads and verifies each copy that it keeps for a group. A longer time spares the disk; a shorter one finds damage sooner."},
	{"cache_max", textSetting, "cache at most `SIZE` of what the gateway and the drive download (default 2G)",
		"What the gateway, the drive and the web interface have downloaded for one reader is kept for the next, at least 64M. When many files of a folder are read, those of up to 256 KiB are not kept. What was not read for the longest time is deleted first. p2pshare limits changes the size until the daemon stops, and p2pshare gc empties the cache."},
	{"keep_old", textSetting, "keep old versions in downloaded, followed and synced folders for `SPAN`, for example 90d or forever (default 30d)",
		"When the publisher of a followed folder, or another device of a synced one, replaces or deletes a file, the file moves to .p2pshare-old in the folder. It is deleted after this time. With forever or 0 it never expires, but may still be thinned out, or make room on a full disk."},
	{"capacity", textSetting, "keep at most `SIZE` of copies for each group that this device creates or joins (default: half of the free space)",
		"What group create and group join offer to a group, unless they have a flag --capacity. The members of a group plan with it: for a group that this device is already in, p2pshare group set --capacity changes it permanently."},
	{"alias", textSetting, "`NAME` of this device on the local network (default: its host name)",
		"The name that neighbors see beside this device's ID. It proves nothing: every device can use any name."},
	{"api", textSetting, "serve the web interface, /dav and the API at `ADDR` (default: a port of 127.0.0.1)",
		"A port alone is one of 127.0.0.1, which only this device reaches. By default a port is chosen at the first start and kept in api.port in the data directory, so that bookmarks and mounted drives keep working. With 0.0.0.0:PORT, or another address of this device, other devices can also use it, with the token. The connection is not encrypted. The token stays the same: remove api.token from the data directory, and the next start makes another, which ends every session of the web interface."},
	{"api_host", listSetting, "answer the API's requests also under this host `NAME` (repeatable)",
		"Public DNS names under which other devices, or a proxy on this one, call the API. IP addresses, the device's own name, and names of a local network or a container, for example nas or nas.local, work without it."},
	{"api_token", secretSetting, "",
		"The token that programs send to the API as Authorization: Bearer, with at least 12 characters. It replaces the one in api.token in the data directory. It is never shown, and it has no flag, because other users could read it in the list of processes."},
	{"api_token_file", textSetting, "read the API's token from this `FILE`, for example a secret of a container",
		"A file that contains the value of api_token, for example /run/secrets/NAME in a container. It is read when the daemon starts."},
	{"metrics", textSetting, "serve metrics for Prometheus at `ADDR`, without a token",
		"A port, which is one of 127.0.0.1, or an address with a port: with 0.0.0.0:9464, Prometheus can run on another device. The daemon answers /metrics and /healthz there to everyone who reaches the address, and nothing else. The API answers the same to programs with its token."},
	{"pprof", boolSetting, "serve Go's profiles under /debug/pprof/ of the API",
		"For finding out where time and memory go. Only programs with the token can read the profiles, which slow the device down only while they are taken."},
	{"log_file", textSetting, "log to this `FILE` instead of stderr",
		"The file gets what a daemon would log to stderr. When it has 16 MiB it is renamed to FILE.1, which replaces the file before it. Only this user may read it."},
	{"log_level", textSetting, "log from this `LEVEL` on: debug, info, warn or error",
		"How much a daemon logs. By default it logs nothing, and from info on with -v or log_file."},
	{"folder", textSetting, "`DIR` where the web interface saves files (default: p2pshare in your home folder)",
		"Where the web interface saves downloads, unless you choose another place, and where it copies files that you drop on it: a browser does not reveal where a file is on the disk. Also where sync CODE makes a folder if you name none. The folder is made when it is needed."},
	{"language", textSetting, "show the web interface in the language with this `TAG`, for example fr (default: that of the browser)",
		"The language of the web interface and its login page: en, de, es or fr. Pages for guests always use the language of their browser, and commands print English."},
	{"no_notifications", boolSetting, "show no notifications on the desktop",
		"By default, a daemon on a desktop shows a notification when an offer waits, when files that somebody sent have arrived, and when a folder needs a decision. It shows none while the web interface is visible."},
	{"web_page", textSetting, "print links that open in any browser, on the web page at this `URL`",
		"The address of the page that p2pshare web writes, on your web host. send and add --link then print a link that works on every computer and phone, without p2pshare. The files go directly from this device to the browser, or encrypted through a relay, and never to the web host. Links on the internet need https://."},
	{"inbox", textSetting, "accept what others send to this device from `WHOM`: ask, trusted, known or off (default ask)",
		"ask: each offer waits until you accept it. trusted: offers of contacts are accepted automatically. known: the same, and offers of strangers are refused. off: all offers are refused. Downloads by a code do not depend on this setting."},
	{"accept_left", textSetting, "store up to `SIZE` of encrypted files that others leave here with send --leave (default: none)",
		"Contacts, and members of your groups, can then leave files at this device for somebody who is offline. The files are encrypted: this device can't read them, and learns only their size. They are deleted when they were downloaded, or when their time is over. p2pshare inbox --sent lists them, and p2pshare inbox end ID deletes them."},
	{"partial_ok", boolSetting, "",
		"With true, add and get exit with 0 instead of 12 when only some files can't be shared or downloaded. These files are reported either way."},
	{obsoleteKey, boolSetting, "",
		"Has no effect any more: a download is always on the disk before it is reported as saved."},
	{"timeout", textSetting, "",
		"After this time a command gives up. What it has done so far is kept. The default is 0, which means never."},
}

// defaults describes the default values of settings. Settings without an entry are empty or false by default,
// except alias and folder, whose defaults depend on the machine.
var defaults = map[string]string{
	"listen":      "all interfaces, on a port that is kept",
	"lan_port":    "42042",
	"network_key": "none: the network is open",
	"proxy":       "HTTPS_PROXY or ALL_PROXY, if one is set",
	"open_router": "with ipfs or bootstrap",
	"relay":       "512K",
	"relay_daily": "50G",
	"max_up":      "no limit",
	"max_down":    "no limit",
	"max_repair":  "100M",
	"scrub":       "7d",
	"cache_max":   "2G",
	"keep_old":    "30d",
	"capacity":    "half of the free space",
	"api":         "127.0.0.1, on a port that is kept",
	"api_token":   "random, in api.token of the data directory",
	"metrics":     "nowhere",
	"log_file":    "stderr",
	"log_level":   "info, with -v or log_file",
	"language":    "that of the browser",
	"inbox":       "ask",
	"accept_left": "none",
	"timeout":     "never",
}

// DaemonKeys lists the settings whose flags only daemons have.
var DaemonKeys = []string{"cache_max", "keep_old", "capacity", "api", "api_host", "api_token_file", "metrics", "pprof", "log_file", "log_level", "inbox", "accept_left", "language", "no_notifications", "no_serve"}

// RelayKeys lists the settings of a relay. Only the command bootstrap has flags for them.
var RelayKeys = []string{"relay", "relay_daily", "relay_block"}

// pathKeys lists the settings whose values are paths.
var pathKeys = []string{"home", "folder", "log_file", "api_token_file"}

// findSetting returns the row of a key that is in settingTable.
func findSetting(key string) setting {
	return settingTable[slices.IndexFunc(settingTable, func(s setting) bool { return s.key == key })]
}

// obsoleteKey is a setting that is still accepted, but that no list shows.
const obsoleteKey = "sync"

// Keys returns the keys of all settings in use, in display order.
func Keys() []string {
	var keys []string
	for _, s := range settingTable {
		if s.key != obsoleteKey {
			keys = append(keys, s.key)
		}
	}
	return keys
}
