package node

import (
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

const routesMax = 256

// NoRouteError reports that a peer was found in the Mainline DHT, and that no connection could be made.
type NoRouteError struct {
	IsStrictHere, IsStrictThere bool
	HasSameRouter               bool  // both peers have one public address
	Err                         error // of the dial; may be nil
}

func (e *NoRouteError) Error() string {
	text, _ := e.describeObstacle()
	return "the other device was found, but " + text
}

// Key names the text of Error, for translations.
func (e *NoRouteError) Key() string {
	_, key := e.describeObstacle()
	return key
}

// HasKnownCause reports whether a router is known to be in the way.
func (e *NoRouteError) HasKnownCause() bool {
	return e.IsStrictHere || e.IsStrictThere || e.HasSameRouter
}

// DescribeAbsence returns a text and its key for a known device. That may also be off, because its card stays in the DHT for hours.
func (e *NoRouteError) DescribeAbsence() (text, key string) {
	text, key = e.describeObstacle()
	if e.HasSameRouter { // that text allows for a device that is off
		return text, key
	}
	text = "it is off, or " + text
	if e.IsStrictHere {
		return text, "network.off_or_strict_here"
	}
	return text, "network.off_or_strict_there"
}

func (e *NoRouteError) describeObstacle() (text, key string) {
	const tooStrict = " too strict for a direct connection: a relay is needed"
	switch {
	case e.HasSameRouter:
		return "it has stopped, or the router that both devices share does not connect them", "network.same_router"
	case e.IsStrictHere && e.IsStrictThere:
		return "both networks are" + tooStrict, "network.strict_both"
	case e.IsStrictHere:
		return "your network is" + tooStrict, "network.strict_here"
	case e.IsStrictThere:
		return "its network is" + tooStrict, "network.strict_there"
	}
	return "it has stopped, or a firewall on one side is in the way", "network.no_connection"
}

func (e *NoRouteError) Unwrap() error { return e.Err }

// WhyNotMet returns why the last attempt to meet p through the Mainline DHT has failed, or nil.
func (n *Node) WhyNotMet(p peer.ID) *NoRouteError { return n.meetings.lastFailure(p) }

// NextFailedMeeting returns a channel that is closed when WhyNotMet next has news.
func (n *Node) NextFailedMeeting() <-chan struct{} { return n.meetings.missed.Next() }

// lastFailure returns a copy of the reason why the last meeting with p has failed, or nil.
func (m *meetings) lastFailure(p peer.ID) *NoRouteError {
	m.mu.Lock()
	defer m.mu.Unlock()
	if route, ok := m.routes[p]; ok {
		return &route
	}
	return nil
}

func explainFailure(f mainline.Failure) NoRouteError {
	if f.MayHaveLeft {
		return NoRouteError{}
	}
	return NoRouteError{IsStrictHere: f.IsStrictHere, IsStrictThere: f.Other.IsStrict, HasSameRouter: f.HasSameAddress}
}

func (m *meetings) recordFailure(f mainline.Failure) {
	defer m.missed.Ring()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.routes == nil {
		m.routes = map[peer.ID]NoRouteError{}
	}
	limit.MakeRoom(m.routes, routesMax)
	m.routes[f.Other.ID] = explainFailure(f)
}

// recordFailureOfKnown records only a strict NAT. Otherwise the device is most likely off, and has left its card.
func (m *meetings) recordFailureOfKnown(f mainline.Failure) {
	isStrict := f.IsStrictHere || f.Other.IsStrict
	switch {
	case f.MayHaveLeft: // it may also have given up guessing, so an earlier verdict stands
	case isStrict && !f.HasSameAddress:
		m.recordFailure(f)
	default:
		m.forgetFailure(f.Other.ID)
	}
}

func (m *meetings) forgetFailure(p peer.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.routes, p)
}

// explainDial returns the result of a dial, as a *NoRouteError if a router is the likely cause.
func (m *meetings) explainDial(p peer.ID, err error) error {
	if err == nil {
		m.forgetFailure(p) // there is a way, so a later failure has another cause
		return nil
	}
	if route := m.lastFailure(p); route != nil && route.HasKnownCause() {
		route.Err = err
		return route
	}
	return err
}
