package lan

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"golang.org/x/sync/errgroup"
)

const (
	// probeSockets is how many sockets a probe uses. A datagram to an unused address stays in the socket's
	// buffer for three seconds, until the search for the address (ARP) fails. So one socket can send only
	// about 60 such datagrams per second.
	probeSockets = 8
	// probeEvery is the time between two datagrams of one socket. All sockets together send a thousand
	// datagrams per second, or half a megabyte.
	probeEvery = probeSockets * time.Millisecond
)

// ErrNoRoute is returned by Probe if no datagram could be sent.
var ErrNoRoute = errors.New("no route leads there")

// Probe sends a datagram to each address in a range, at the port of the multicast group, and calls handle for
// each answer. After the last datagram, it waits for further answers for the duration linger. The function
// build returns the datagram to send on the given network interface.
func (b *Beacon) Probe(ctx context.Context, r netip.Prefix, linger time.Duration, build func(Link) []byte, handle func(Datagram)) error {
	f := b.socketsForIPFamily(r.Addr())
	if f == nil {
		return fmt.Errorf("probe %s: %w", r, errors.ErrUnsupported)
	}
	var sockets []*socket
	reading, end := context.WithCancel(ctx)
	var readers sync.WaitGroup
	var sent atomic.Int64
	defer func() {
		end()
		for _, s := range sockets {
			s.close() // ends the goroutine that reads from s
		}
		readers.Wait()
	}()
	senders, sending := errgroup.WithContext(ctx)
	targets := make(chan netip.Addr)
	for range probeSockets {
		s, err := f.open()
		if err != nil {
			return err
		}
		sockets = append(sockets, s)
	}
	for _, s := range sockets {
		readers.Go(func() { b.readDatagrams(reading, f, s, handle) })
		senders.Go(func() error { return b.sendUnicastProbes(sending, s, targets, build, &sent) })
	}
	senders.Go(func() error {
		defer close(targets)
		for a := r.Masked().Addr(); r.Contains(a); a = a.Next() {
			select {
			case targets <- a:
			case <-sending.Done():
				return sending.Err()
			}
		}
		return nil
	})
	if err := senders.Wait(); err != nil {
		return err
	}
	if sent.Load() == 0 {
		return fmt.Errorf("probe %s: %w", r, ErrNoRoute)
	}
	return lifecycle.Sleep(ctx, linger)
}

func (b *Beacon) sendUnicastProbes(ctx context.Context, s *socket, targets <-chan netip.Addr, build func(Link) []byte, sent *atomic.Int64) error {
	pace := time.Tick(probeEvery)
	for a := range targets {
		// Ignore errors, because most addresses are unused.
		if s.write(build(b.LinkTo(a)), netip.AddrPortFrom(a, uint16(b.port)), nil) == nil {
			sent.Add(1)
		}
		if err := chans.Await(ctx, pace); err != nil {
			return err
		}
	}
	return nil
}

func (b *Beacon) socketsForIPFamily(a netip.Addr) *family {
	if i := slices.IndexFunc(b.families, func(f *family) bool { return f.address.Is4() == a.Is4() }); i >= 0 {
		return b.families[i]
	}
	return nil
}

// LinkTo returns the link with the longest prefix that contains an address, or the zero Link.
func (b *Beacon) LinkTo(a netip.Addr) (best Link) {
	longest := -1
	for _, l := range b.Links() {
		if a.Zone() != "" && a.Zone() == l.Name {
			return l
		}
		for _, p := range l.Prefixes {
			if p.Contains(a) && p.Bits() > longest {
				best = l
				longest = p.Bits()
			}
		}
	}
	return best
}
