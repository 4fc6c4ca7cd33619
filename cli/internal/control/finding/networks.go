package finding

import (
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

const (
	portTakenRemedy = "stop the program that uses the port, or set another port on every device with --lan-port"
	firewallRemedy  = "allow UDP ports {ports} from the local network, for example: ufw allow proto udp from {subnet} to any port {port}:{last_port}" +
		"{listen_ports|0:|other:; also allow TCP and UDP port {listen_ports}, where this device listens}"
	otherPortText = "{other_port|0:|other:; only devices with --lan-port {other_port} are found}"
)

// BootstrapChangeRemedy is the remedy of BootstrapChanged.
const BootstrapChangeRemedy = "if it was set up again, type the line that it prints; otherwise another device has its address, and sees what you search for"

// The local network as a whole.
var (
	LANOff = declare(Kind{area: AreaLAN, subject: "multicast", key: "doctor.lan_off", weight: api.Warn,
		text:   "multicast is disabled, so devices on the local network are not found",
		remedy: "run p2pshare without --no-lan (no_lan in config.toml, P2PSHARE_NO_LAN)"})
	NoLANSocket = declare(Kind{area: AreaLAN, subject: "sockets", key: "doctor.lan_port_taken", weight: api.Fail,
		text:   "no local network: {cause}",
		remedy: portTakenRemedy})
	NoInterface = declare(Kind{area: AreaLAN, subject: "interfaces", key: "doctor.no_network", weight: api.Fail,
		text:   "no active network interface has an address that this device listens on",
		remedy: "connect a network, or listen on its address with --listen"})
	NoCarrier = declare(Kind{area: AreaLAN, subject: "interfaces", key: "doctor.no_network", weight: api.Fail,
		text:   "{device} has no connection",
		remedy: "plug in the network cable, or connect to a Wi-Fi network"})
	OnlyLinkLocal = declare(Kind{area: AreaLAN, subject: "addresses", key: "doctor.link_local", weight: api.Fail,
		text:   "{device} has only an fe80:: address, which devices can't connect to",
		remedy: "connect a network with a router, or give both devices an IPv4 address, such as 169.254.1.1/16 and 169.254.1.2/16"})
	Neighbors = declare(Kind{area: AreaLAN, subject: "neighbors", key: "doctor.neighbors", weight: api.OK,
		text: "{n} {n|one:neighbor|other:neighbors}; to list them: p2pshare lan"})
	NoNeighbors = declare(Kind{area: AreaLAN, subject: "neighbors", key: "doctor.no_neighbors", weight: api.Warn,
		text:   "no neighbors found: there is no other device, or the network blocks multicast (guest Wi-Fi, client isolation, some switches)" + otherPortText,
		remedy: "run p2pshare daemon on another device; if it is running there, try p2pshare lan --probe {subnet}, or connect to it with --peer IP:PORT"})
	NoNeighborsOnLoopback = declare(Kind{area: AreaLAN, subject: "neighbors", key: api.KeyOnlyLoopback, weight: api.Warn,
		text:   "no neighbors found: only the loopback interface of this device has multicast, or p2pshare listens only there" + otherPortText,
		remedy: "connect a network, or run a second p2pshare on this device; without multicast, run p2pshare lan --probe"})
	ClocksDiffer = declare(Kind{area: AreaLAN, subject: "clock", key: "doctor.clocks_differ", weight: api.Warn,
		text:   "this device's clock and its neighbors' differ by {span}",
		remedy: clockRemedy})
)

// Multicast on one interface, with either IPv4 or IPv6.
var (
	MulticastWorks = declare(Kind{area: AreaLAN, key: "doctor.multicast", weight: api.OK,
		text: "{addr}: multicast works"})
	MulticastPortTaken = declare(Kind{area: AreaLAN, key: "doctor.lan_port_taken", weight: api.Fail,
		text:   "another program uses the port: {cause}",
		remedy: portTakenRemedy})
	MulticastNotJoined = declare(Kind{area: AreaLAN, key: "doctor.no_multicast", weight: api.Fail,
		text:   "joining the multicast group on {device} failed: {cause}",
		remedy: "enable multicast on the interface (ip link set {device} multicast on), and check sysctl net.ipv4.igmp_max_memberships on Linux"})
	MulticastNotSent = declare(Kind{area: AreaLAN, key: "doctor.multicast_blocked", weight: api.Fail,
		text:   "sending multicast failed: {cause}",
		remedy: "a firewall on this device may block it: allow UDP to 239.192.42.42 and ff02::4242, port {port}, and " + firewallRemedy})
	MulticastDeniedByMacOS = declare(Kind{area: AreaLAN, key: "doctor.macos_network", weight: api.Fail,
		text:   "sending multicast failed: {cause}",
		remedy: "macOS must allow p2pshare in System Settings > Privacy & Security > Local Network; if it is not listed there, start the daemon as p2pshare help manual daemon describes for macOS"})
	MulticastNotReceived = declare(Kind{area: AreaLAN, key: "doctor.multicast_blocked", weight: api.Fail,
		text:   "p2pshare does not receive its own multicast: a firewall on this device probably blocks it",
		remedy: firewallRemedy})
)

// The ports.
var (
	Listening = declare(Kind{area: AreaPorts, subject: "listening", key: "doctor.listening", weight: api.OK,
		text: "{addrs}"})
	NotListeningYet = declare(Kind{area: AreaPorts, subject: "listening", key: "doctor.not_listening_yet", weight: api.OK, untested: true,
		text: "not tested: the temporary p2pshare of this command does not listen; the daemon does"})
	NotListening = declare(Kind{area: AreaPorts, subject: "listening", key: "doctor.not_listening", weight: api.Fail,
		text:   "this device listens on no address, so other devices can't reach it",
		remedy: "set an address of this device and a free port with --listen"})
	ListeningOnLoopback = declare(Kind{area: AreaPorts, subject: "listening", key: api.KeyOnlyLoopback, weight: api.Warn,
		text:   "this device listens on loopback only, so other devices can't reach it",
		remedy: "connect this device to a network, and run p2pshare without --listen (listen in config.toml) or with an address of that network"})
	OneProtocol = declare(Kind{area: AreaPorts, subject: "listening", key: "doctor.one_protocol", weight: api.Warn,
		text:   "this device listens on {protocol} only",
		remedy: "listen on the same port of TCP and QUIC, because some routers and firewalls pass only one of them"})
	Proxy = declare(Kind{area: AreaPorts, subject: "proxy", key: "doctor.proxy", weight: api.OK,
		text: "connections to the internet go through {proxy}"})
)

// The DHT and the bootstrap peers.
var (
	DHTPeers = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.dht", weight: api.OK,
		text: "{n} connected {n|one:device is a member|other:devices are members} of a DHT"})
	DHTOff = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.dht_off", weight: api.Warn,
		text:   "the DHT is disabled: shares are found only on the local network and through links",
		remedy: "run p2pshare without --no-dht (no_dht in config.toml)"})
	OnlyNearby = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.only_nearby", weight: api.Warn,
		text:   "no bootstrap peer is configured and no DHT peer is connected: names are found only on the local network",
		remedy: "run p2pshare bootstrap on a device with a public address, and type the line that it prints here"})
	BootstrapWithoutDHT = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.bootstrap_no_dht", weight: api.Fail,
		text:   "the bootstrap peer answers, but serves no DHT for this device",
		remedy: "run p2pshare bootstrap on that device, without --no-dht"})
	NoBootstrap = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.no_bootstrap", weight: api.Fail,
		text:   "none of {n} bootstrap peers could be reached",
		remedy: fault.BootstrapRemedy})
	IsBootstrap = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.is_bootstrap", weight: api.OK,
		text: "this is a bootstrap peer for {closed|0:everybody who knows its address|other:devices with the network key}, with {n} connected now; p2pshare bootstrap --line prints what to type on a device"})
	BootstrapAbsent = declare(Kind{area: AreaDHT, subject: "bootstrap", weight: api.Warn,
		text: "{cause}"})
	BootstrapRefuses = declare(Kind{area: AreaDHT, subject: "bootstrap", weight: api.Fail,
		text: "{cause}"})
	BootstrapChanged = declare(Kind{area: AreaDHT, subject: "identity", key: "doctor.bootstrap_changed", weight: api.Warn,
		text:   "the bootstrap peer {name} has the ID {now} instead of {was}",
		remedy: BootstrapChangeRemedy})
	ClosedNetwork = declare(Kind{area: AreaDHT, subject: "network key", key: api.KeyClosed, weight: api.OK,
		text: "this device belongs to a closed network: it finds only devices with the same key, also on the local network, and ignores the settings internet and ipfs"})
)

// The public networks.
var (
	IPFSServers = declare(Kind{area: AreaIPFS, subject: "network", key: "doctor.ipfs", weight: api.OK,
		text: "a client of the IPFS network, connected to {n} of its servers"})
	IPFSSilent = declare(Kind{area: AreaIPFS, subject: "network", key: "doctor.ipfs_silent", weight: api.Fail,
		text:   "no device answers through which the IPFS network is entered",
		remedy: fault.IPFSRemedy})
	MainlineWorks = declare(Kind{area: AreaMainline, subject: "network", key: "doctor.mainline", weight: api.OK,
		text: "codes and known devices are found through BitTorrent's network"})
	MainlineOff = declare(Kind{area: AreaMainline, subject: "network", key: "doctor.mainline_off", weight: api.OK,
		text: "BitTorrent's network is not used, because of the setting {name}"})
	MainlineBehindProxy = declare(Kind{area: AreaMainline, subject: "network", key: "doctor.mainline_proxy", weight: api.OK,
		text: "BitTorrent's network is not used, because this device uses a proxy (HTTPS_PROXY, ALL_PROXY or the setting proxy)"})
	MainlineSilent = declare(Kind{area: AreaMainline, subject: "network", key: "doctor.mainline_silent", weight: api.Warn,
		text:   "no node of BitTorrent's network answers",
		remedy: fault.MainlineRemedy})
	MainlineStrict = declare(Kind{area: AreaMainline, subject: "network", key: "doctor.mainline_strict", weight: api.Warn,
		text:   "your network is strict, so connecting takes longer, and may fail with another strict one",
		remedy: fault.RelayRemedy})
)

// Connections from the internet.
var (
	Reachable = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.reachable", weight: api.OK,
		text: "other devices can connect to this device from the internet"})
	BootstrapReached = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.reachable", weight: api.OK,
		text: "other devices have connected to this device from the internet"})
	BootstrapNotReached = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.nat_untested", weight: api.OK, untested: true,
		text:   "not tested: no device on the internet is connected now",
		remedy: "if devices can't connect, open port {listen_ports} for TCP and UDP in the firewall, also in that of a cloud provider"})
	NATTestNeedsDaemon = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.nat_untested", weight: api.OK, untested: true,
		text: "not tested: the test needs a daemon that has been connected to a DHT for some minutes"})
	NATUntested = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.nat_untested", weight: api.OK, untested: true,
		text: "not tested yet: whether other devices can connect to this device"})
	PublicAddrUntested = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.nat_untested", weight: api.OK, untested: true,
		text: "this device has the public address {addr}, which has not been tested from outside yet"})
	BehindFirewall = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.firewall", weight: api.Warn,
		text:   "this device has the public address {addr}, but other devices can't connect to it",
		remedy: "allow TCP and UDP to this device's port in the firewall"})
	BehindNAT = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.behind_nat", weight: api.Warn,
		text:   "this device is behind a NAT or a firewall: other devices connect through relays and hole punching, which is slower and may fail",
		remedy: "enable UPnP or NAT-PMP in the router, or forward p2pshare's port (TCP and UDP) to this device"})
	BehindProxy = declare(Kind{area: AreaNAT, subject: "reachability", key: "doctor.behind_nat", weight: api.Warn,
		text:   "this device is behind a proxy: other devices connect through a relay, which is slower",
		remedy: "raise the rate of the bootstrap peer with --relay"})
	PlacesTaken = declare(Kind{area: AreaNAT, subject: "places", key: "doctor.places", weight: api.OK,
		text: "{taken} of {total} places for devices are taken"})
	PlacesRefused = declare(Kind{area: AreaNAT, subject: "places", key: "doctor.places_refused", weight: api.Warn,
		text:   "this bootstrap peer has no room for some devices: {taken} of {total} places are taken, and it has refused {n} {n|one:request|other:requests} since its start",
		remedy: "give it more memory or file descriptors, and restart it; see p2pshare help bootstrap"})
	RelaysFull = declare(Kind{area: AreaNAT, subject: "relays", key: "doctor.relays_full", weight: api.Fail,
		text:   "only devices on the local network can connect to this device: it is behind a NAT, and its relays are full",
		remedy: "give the bootstrap peer more memory, add another one with --bootstrap, or forward p2pshare's port (TCP and UDP) to this device"})
)

// The short forms for the line "reach", whose texts continue its sentence.
var (
	ReachOnlyLoopback = declare(Kind{area: AreaPorts, subject: "listening", key: api.KeyOnlyLoopback, weight: api.Warn,
		text: "this device listens only on loopback"})
	ReachOnlyWithKey = declare(Kind{area: AreaDHT, subject: "network key", key: api.KeyClosed, weight: api.OK,
		text:   "for devices with the network key",
		remedy: "{peer|0:|other:a device without the network key can use a code if it can dial this one: add --peer {peer} there}"})
	ReachWithoutDHT = declare(Kind{area: AreaDHT, subject: "peers", key: "doctor.dht_off", weight: api.Warn,
		text:   "{cause}",
		remedy: fault.NoDHTRemedy})
	ReachWithoutIPFS = declare(Kind{area: AreaIPFS, subject: "network", key: "doctor.ipfs_silent", weight: api.Fail,
		text:   "{cause}",
		remedy: fault.IPFSRemedy})
	ReachMostHomes = declare(Kind{area: AreaNAT, subject: "reachability", key: api.KeyMostHomes, weight: api.OK,
		text: "some networks can't connect, because this device has neither an open port nor a relay of its own"})
	ReachViaBootstrap = declare(Kind{area: AreaDHT, subject: "reachability", key: api.KeyViaBootstrap, weight: api.OK,
		text: "devices on other networks must have joined your bootstrap peer"})
	ReachNoNeighbors = declare(Kind{area: AreaLAN, subject: "addresses", key: "reach.neighbors_refused", weight: api.Warn,
		text: neighborsRefused, remedy: neighborsRefusedRemedy})
	ReachSomeNeighbors = declare(Kind{area: AreaNAT, subject: "addresses", key: "reach.neighbors_refused", weight: api.Warn,
		text: neighborsRefused, remedy: neighborsRefusedRemedy})
	ReachNoWayIn = declare(Kind{area: AreaNAT, subject: "reachability", key: "reach.no_way_in", weight: api.Warn,
		text: "devices elsewhere can find this one, but have no way in so far"})
	ReachUnposted = declare(Kind{area: AreaMainline, subject: "network", key: "reach.connecting", weight: api.OK, untested: true,
		text: "the code is not in the public networks yet"})
	ReachConnecting = declare(Kind{area: AreaDHT, subject: "peers", key: "reach.connecting", weight: api.OK, untested: true,
		text: "{cause} so far"})
)

const (
	neighborsRefused       = "neighbors in {subnets} are refused, because their addresses are not private"
	neighborsRefusedRemedy = "add it again with --to CONTACT in place of --lan-only, or without either for everybody"
)
