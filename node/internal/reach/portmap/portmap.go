// Package portmap asks a home router to forward a port to this machine. It uses UPnP's Internet Gateway
// Device or NAT-PMP (RFC 6886). It knows nothing about peers.
//
// Find searches for the router. Then Map opens a port for a limited time. Call Map again before this time
// ends. The router is not trusted: its answers are limited in size and time, and it can't make this machine
// send requests to other machines.
package portmap

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"
)

type Protocol string

const (
	TCP Protocol = "TCP"
	UDP Protocol = "UDP"
)

// Mapping is a port of the router that is forwarded to a port of this machine.
type Mapping struct {
	Protocol Protocol
	Inside   uint16
	Outside  uint16 // the requested port, or the assigned port in the result of Map
}

type Router interface {
	External(ctx context.Context) (netip.Addr, error)
	// Map opens m for a limited time, and returns it with the assigned external port.
	Map(ctx context.Context, m Mapping, lease time.Duration) (Mapping, error)
	Unmap(ctx context.Context, m Mapping) error
}

// ErrNone is returned by Find if the router does not support port forwarding on request.
var ErrNone = errors.New("the router answers neither UPnP nor NAT-PMP")

// ErrTaken is returned by Map if the router already uses the requested port for something else.
var ErrTaken = errors.New("that port of the router is taken")

// Find tries UPnP and NAT-PMP at the same time until ctx ends. It returns a Router for the protocol that the
// gateway answers first. The argument source is this machine's address on the gateway's network.
func Find(ctx context.Context, gateway, source netip.Addr) (Router, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan Router, 2)
	var asking sync.WaitGroup
	for _, find := range []func(context.Context, netip.Addr, netip.Addr) (Router, error){findUPnP, findPMP} {
		asking.Go(func() {
			if r, err := find(ctx, gateway, source); err == nil {
				found <- r
				cancel()
			}
		})
	}
	asking.Wait()
	select {
	case r := <-found:
		return r, nil
	default:
		return nil, ErrNone
	}
}

const (
	pmpPort = 5351
	// pmpFirst is the time until a request is repeated. It doubles with each repetition (RFC 6886, section
	// 3.1).
	pmpFirst = 250 * time.Millisecond
	pmpMax   = 2 * time.Second // limits the time for one request and its repetitions
)

type pmp struct{ at, source netip.AddrPort }

func findPMP(ctx context.Context, gateway, source netip.Addr) (Router, error) {
	r := pmp{netip.AddrPortFrom(gateway, pmpPort), netip.AddrPortFrom(source, 0)}
	_, err := r.External(ctx)
	return r, err
}

func (r pmp) External(ctx context.Context) (netip.Addr, error) {
	answer, err := r.sendRequest(ctx, []byte{0, 0}, 12)
	if err != nil {
		return netip.Addr{}, err
	}
	return netip.AddrFrom4([4]byte(answer[8:])), nil
}

func (r pmp) Map(ctx context.Context, m Mapping, lease time.Duration) (Mapping, error) {
	request := []byte{0, 1, 0, 0}
	if m.Protocol == TCP {
		request[1] = 2
	}
	request = binary.BigEndian.AppendUint16(request, m.Inside)
	request = binary.BigEndian.AppendUint16(request, m.Outside)
	request = binary.BigEndian.AppendUint32(request, uint32(lease/time.Second))
	answer, err := r.sendRequest(ctx, request, 16)
	if err != nil {
		return m, err
	}
	m.Outside = binary.BigEndian.Uint16(answer[10:])
	if lease > 0 && m.Outside == 0 {
		return m, errors.New("the router maps no port")
	}
	return m, nil
}

func (r pmp) Unmap(ctx context.Context, m Mapping) error {
	m.Outside = 0
	_, err := r.Map(ctx, m, 0)
	return err
}

// sendRequest sends a request, and repeats it until an answer of the expected size arrives.
func (r pmp) sendRequest(ctx context.Context, request []byte, answerSize int) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, pmpMax)
	defer cancel()
	c, err := net.DialUDP("udp4", net.UDPAddrFromAddrPort(r.source), net.UDPAddrFromAddrPort(r.at))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	answer := make([]byte, 64)
	for wait := pmpFirst; ctx.Err() == nil; wait *= 2 {
		if _, err := c.Write(request); err != nil {
			return nil, err
		}
		c.SetReadDeadline(time.Now().Add(wait))
		n, err := c.Read(answer)
		var late net.Error
		switch {
		case errors.As(err, &late) && late.Timeout():
			continue
		case err != nil:
			return nil, err // the router's port is closed
		case n > 0 && answer[0] != 0:
			return nil, fmt.Errorf("the router speaks version %d, and not NAT-PMP", answer[0]) // the router only supports PCP: RFC 6887, section 9
		case n < 4 || answer[1] != request[1]|128:
			continue
		}
		if code := binary.BigEndian.Uint16(answer[2:]); code != 0 {
			return nil, fmt.Errorf("NAT-PMP result %d", code)
		}
		if n < answerSize {
			continue
		}
		return answer[:n], nil
	}
	return nil, ctx.Err()
}
