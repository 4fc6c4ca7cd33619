package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p"
	kad "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
)

// The roles in this file are the load for a bootstrap peer. Each prints "ready" when all its devices have started, and "dropped"
// whenever one of them loses a connection.

func printDropped() { fmt.Println(`{"event":"dropped"}`) }

// lossLog is the log of real devices.
type lossLog struct{}

func (lossLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("lost bootstrap peer")) {
		printDropped()
	}
	return len(line), nil
}

// makeKeys returns keys to announce. A file has about five.
func makeKeys(files int) (keys []mh.Multihash) {
	for range 5 * files {
		key, _ := mh.Sum([]byte(rand.Text()), mh.SHA2_256, -1) // can't fail for this function
		keys = append(keys, key)
	}
	return keys
}

// sampledDevices is how many of the last devices of runRealDevices are dialled later.
const sampledDevices = 3

const unreachableLine = "unreachable:"

// dialDevices prints a line for each device of the task that it can't reach by its ID.
func dialDevices(ctx context.Context, task crowdTask, cfg node.Config) error {
	n, err := node.New(ctx, cfg)
	if err != nil {
		return err
	}
	defer n.Close()
	go n.Run(ctx) // Close ends it
	n.WaitDHT(ctx)

	for _, text := range task.Dial {
		id, err := peer.Decode(text)
		if err != nil {
			return err
		}
		if err := n.Connect(ctx, peer.AddrInfo{ID: id}); err != nil {
			fmt.Println(unreachableLine, err)
		}
	}
	return nil
}

// runRealDevices runs peers of package node, which announce keys but serve no files.
func runRealDevices(ctx context.Context, task crowdTask, cfg node.Config) error {
	cfg.NoBrowsers = true
	cfg.Log = slog.New(slog.NewTextHandler(lossLog{}, nil))
	var running sync.WaitGroup
	for i := range task.Peers {
		n, err := node.New(ctx, cfg)
		if err != nil {
			return err
		}
		running.Go(func() { n.Run(ctx) })

		n.WaitDHT(ctx)                      // so a busy machine slows the arrivals down
		if i >= task.Peers-sampledDevices { // they share nothing, because an announcement would also bring their addresses
			fmt.Printf(`{"event":"sample","peer_id":%q}`+"\n", n.ID())
			continue
		}

		keys := makeKeys(task.Names)
		running.Go(func() {
			n.ResetProviding(ctx, slices.Values(keys))
			n.KeepProviding(keys...)
		})
	}

	fmt.Println(`{"event":"ready"}`)
	<-ctx.Done()
	return nil
}

// runLightDevices runs hosts of libp2p that only connect, take a place, and announce keys. They never dial again.
func runLightDevices(ctx context.Context, task crowdTask, cfg node.Config) error {
	server := cfg.Bootstrap[0]
	for range task.Peers {
		h, err := libp2p.New(libp2p.NoListenAddrs, libp2p.Transport(tcp.NewTCPTransport), libp2p.DisableMetrics(), libp2p.DisableRelay(),
			libp2p.ResourceManager(&network.NullResourceManager{}))
		if err != nil {
			return err
		}
		if err := h.Connect(ctx, server); err != nil {
			return err
		}
		if _, err := client.Reserve(ctx, h, server); err != nil {
			return err
		}
		if err := announceThroughRelay(ctx, h, server, makeKeys(task.Names)); err != nil {
			return err
		}
		h.Network().Notify(&network.NotifyBundle{DisconnectedF: func(network.Network, network.Conn) { printDropped() }})
	}

	fmt.Println(`{"event":"ready"}`)
	<-ctx.Done()
	return nil
}

func announceThroughRelay(ctx context.Context, h host.Host, server peer.AddrInfo, keys []mh.Multihash) error {
	s, err := h.NewStream(ctx, server.ID, "/p2pshare/kad/1.0.0")
	if err != nil {
		return err
	}
	defer s.Close()
	s.SetDeadline(time.Now().Add(lab.CommandMax))

	circuit := server.Addrs[0].Encapsulate(ma.StringCast("/p2p/" + server.ID.String() + "/p2p-circuit"))
	record := kad.NewMessage(kad.Message_ADD_PROVIDER, nil, 0)
	record.ProviderPeers = kad.RawPeerInfosToPBPeers([]peer.AddrInfo{{ID: h.ID(), Addrs: []ma.Multiaddr{circuit}}})
	out := util.NewDelimitedWriter(s)
	for _, record.Key = range keys {
		if err := out.WriteMsg(record); err != nil {
			return err
		}
	}

	// Only a ping has an answer, which shows that the records are stored.
	return errors.Join(out.WriteMsg(kad.NewMessage(kad.Message_PING, nil, 0)), util.NewDelimitedReader(s, 1<<16).ReadMsg(new(kad.Message)))
}
