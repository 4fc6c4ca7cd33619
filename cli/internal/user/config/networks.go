package config

import (
	"cmp"
	"encoding/json"
	"maps"
	"path/filepath"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// Package share holds back the shares of a closed network under any other key. This file tells it when a new key continues
// the same network: when it comes from the same server. If this knowledge is lost, more shares are held back.

const (
	networksFile     = "networks.json"
	networksBytesMax = 1 << 20
)

// knownNetworks is the content of networksFile.
type knownNetworks struct {
	share.NetworkHistory
	Servers map[string]share.Network `json:"servers,omitempty"` // by peer ID: the network in which it has answered last
}

func readKnownNetworks(home string) knownNetworks {
	known, _ := osfile.LoadJSON[knownNetworks](filepath.Join(home, networksFile), networksBytesMax) // zero after an error
	return known
}

// ReadNetworkHistory returns share.Config.Networks for a data directory.
func ReadNetworkHistory(home string) share.NetworkHistory {
	return readKnownNetworks(home).NetworkHistory
}

func changeKnownNetworks(home string, change func(*knownNetworks)) error {
	defer lockSettings(home)()
	saved := readKnownNetworks(home)
	known := knownNetworks{share.NetworkHistory{First: saved.First, Replaced: map[share.Network]share.Network{}}, map[string]share.Network{}}
	maps.Copy(known.Replaced, saved.Replaced)
	maps.Copy(known.Servers, saved.Servers)
	change(&known)
	data, err := json.Marshal(known)
	if err != nil {
		return err
	}
	path := filepath.Join(home, networksFile)
	if err := osfile.WriteFile(path, data); err != nil {
		return err
	}
	return giveToOwnerOfDir(path)
}

// readSavedNetwork returns the network of the key in config.toml.
func readSavedNetwork(home string) share.Network {
	file, _ := readFile(filepath.Join(home, FileName))                    // no peer starts with a damaged file,
	key, _ := node.ParseNetworkKey(strings.Join(file["network_key"], "")) // or with a damaged key
	return networkOf(key)
}

func networkOf(key node.NetworkKey) share.Network { return share.Network(node.ClosedNetworkOf(key)) }

// rememberFirstNetwork is called before the key changes, because no peer of this version may have run with it.
func rememberFirstNetwork(home string) error {
	last := readSavedNetwork(home)
	if last == "" {
		return nil
	}
	return changeKnownNetworks(home, func(k *knownNetworks) { k.First = cmp.Or(k.First, last) })
}

// recordServer notes that a server has the key of the network now. usedIn is the network in which the settings had this
// server until now, if any.
func (k *knownNetworks) recordServer(server peer.ID, usedIn, now share.Network) {
	was := k.Servers[server.String()]
	if was == "" && usedIn == k.First { // after a change of the key, the settings may name another network's server
		was = usedIn
	}
	k.Servers[server.String()] = now
	k.carryOver(was, now)
}

func (k *knownNetworks) carryOver(was, now share.Network) {
	if was != "" && was != now {
		k.Replaced[was] = now
	}
}

// noteIfNetworkLeft says what becomes of the shares if the saved key no longer belongs to the network last.
func noteIfNetworkLeft(con *console.Console, home string, last share.Network) {
	if !ReadNetworkHistory(home).MayServe(last, readSavedNetwork(home)) {
		con.PrintNote("without the previous key, what you have added or downloaded with it is held back; p2pshare ls lists it, and p2pshare add shares it again")
	}
}
