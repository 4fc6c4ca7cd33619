package coord

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/answer"
	"github.com/p2pshare/p2pshare/coord/internal/members/ask"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The peers of TestClosed. Those that the group admits come first.
const (
	theAdmin   = iota // a voter, and the founder
	theVoter          //
	theThird          // also a voter
	theLearner        // stores replicas
	theMember         // a learner that may read
	theWriter         // has the role, but is not a member
	theReader         // has the role, but is not a member
	theStranger
	theRemoved // a former member
	theLeftOut // left out by a recovery
	theForger  // sends records of a later epoch
	closedPeers
)

// allowedOps lists the peers that may use an operation. All others must be refused.
var allowedOps = map[wire.Op][]int{
	wire.OpResolve: {theAdmin, theVoter, theLearner, theMember, theWriter, theReader},
	wire.OpPins:    {theAdmin, theVoter, theLearner, theMember, theWriter, theReader},
	wire.OpStatus:  {theAdmin, theVoter, theLearner, theMember, theWriter, theReader},
	wire.OpMembers: {theAdmin, theVoter, theLearner, theMember, theWriter, theReader},
	wire.OpLog:     {theAdmin, theVoter, theLearner, theMember, theWriter, theReader},
	wire.OpPin:     {theAdmin, theVoter, theWriter},
	wire.OpUnpin:   {theAdmin, theVoter, theWriter},
	wire.OpDiscard: {theAdmin, theVoter, theWriter},
	wire.OpInvite:  {theAdmin},
	wire.OpGrant:   {theAdmin},
	wire.OpRevoke:  {theAdmin},
	wire.OpRemove:  {theAdmin},
	wire.OpUpdate:  {theAdmin, theVoter, theLearner, theMember},
	wire.OpReport:  {theAdmin, theVoter, theLearner, theMember},
	wire.OpVote:    {theAdmin},
	wire.OpUnvote:  {theAdmin},
	wire.OpSet:     {theAdmin},
	wire.OpHolding: {theAdmin, theVoter, theLearner, theMember, theWriter, theReader},
	wire.OpRejoin:  {theVoter, theLearner, theMember}, // theAdmin, too, but it leads and would stop
	wire.OpJoin:    {theStranger},                     // with a token
	wire.OpLeave:   {theVoter, theLearner, theMember}, // the last admin can't leave
}

// accessTest is a group in which all peers try requests without permission.
type accessTest struct {
	*world
	g     *Group
	id    GroupID
	rng   *rand.Rand
	sent  int                  // number of refused requests
	cases int                  // number of cases of each kind
	conns map[[3]int]*ask.Conn // by sender, way of opening, and receiver
}

// TestClosed checks permissions. All peers send all requests, with valid and random fields, and open Raft
// streams. Peers that are not voters forward requests for others. Tokens are used twice, expired, forged, or
// signed for something else. Requests that are not in allowedOps must be refused with a reason, and must not
// add to the log. Those in allowedOps must be executed.
//
// `TESTS=soak go test ./coord -run TestClosed` sends 1,000 of each kind instead of a few.
func TestClosed(t *testing.T) {
	testset.Long(t, "simulates half an hour")
	n := testset.Count(4, 4, 1000)
	ops := opsOfPackage(t)
	synctest.Test(t, func(t *testing.T) {
		c := newClosed(t, n)
		defer c.hangUp()
		c.refuseRequests(ops)
		c.refuseWhereReadingIsOpen(ops)
		c.refuseOrigins(ops)
		c.refuseRaft()
		c.refuseTokens()
		c.allow(ops)
		t.Logf("%d requests and streams were refused", c.sent)
	})
}

// TestEveryOpIsInClosed checks that a new request is also tested by TestClosed.
func TestEveryOpIsInClosed(t *testing.T) {
	ops := opsOfPackage(t)
	for _, o := range ops {
		if _, listed := allowedOps[o]; !listed {
			t.Errorf("op %q is not in allowedOps", o)
		}
	}
	if len(ops) != len(allowedOps) {
		t.Errorf("%d ops, and %d in allowedOps", len(ops), len(allowedOps))
	}
}

// opsOfPackage returns the constants of type wire.Op in the source.
func opsOfPackage(t *testing.T) (ops []wire.Op) {
	t.Helper()
	dir := filepath.Join("internal", "wire")
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, e.Name()), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			v, ok := n.(*ast.ValueSpec)
			if !ok {
				return true
			}
			if of, ok := v.Type.(*ast.Ident); ok && of.Name == "Op" {
				for _, x := range v.Values {
					if lit, ok := x.(*ast.BasicLit); ok {
						text, _ := strconv.Unquote(lit.Value)
						ops = append(ops, wire.Op(text))
					}
				}
			}
			return true
		})
	}
	if len(ops) == 0 {
		t.Fatal("no ops found in the source")
	}
	return ops
}

// newClosed creates the group. It is in epoch 2, after a recovery without theLeftOut.
func newClosed(t *testing.T, cases int) *accessTest {
	w := newWorld(t, closedPeers)
	groups := w.createGroup(3)
	c := &accessTest{world: w, id: groups[0].ID(), rng: rand.New(rand.NewPCG(1, uint64(cases))), cases: cases,
		conns: map[[3]int]*ask.Conn{}}
	w.join(theLeftOut, AsVoter)
	for _, i := range []int{theVoter, theThird, theLeftOut} {
		w.peers[i].crash(t)
	}
	w.awaitNoLeader(theAdmin, c.id)
	if err := w.recover(theAdmin, c.id, RecoverOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, i := range []int{theVoter, theThird} {
		w.peers[i].start(t)
		w.eventually("it knows that it is out", func() bool { return errors.Is(w.groupOf(i).groupFile().WhyInactive(), ErrRemoved) })
		w.join(i, AsVoter)
	}
	c.g = w.groupOf(theAdmin)
	w.join(theLearner, AsStorage)
	w.join(theMember, AsReader)
	w.join(theRemoved, AsWriter)
	cl := w.peers[theAdmin].Client(c.id)
	if err := errors.Join(
		cl.Grant(t.Context(), w.peers[theWriter].n.ID(), RoleWriter),
		cl.Grant(t.Context(), w.peers[theReader].n.ID(), RoleReader),
		cl.Remove(t.Context(), w.peers[theRemoved].n.ID()),
	); err != nil {
		t.Fatal(err)
	}
	w.eventually("all vote", func() bool { return len(w.voters(c.g)) == 3 })
	w.pin(theAdmin, c.id, "a", "b")
	// These peers send requests without a running Coord.
	w.peers[theRemoved].crash(t)
	w.peers[theForger].crash(t)
	c.showForgedRecords()
	all := []*Group{c.g, w.groupOf(theVoter), w.groupOf(theThird), w.groupOf(theMember)}
	w.eventually("all states are equal", func() bool { return w.hashesAgree(all) })
	time.Sleep(5 * time.Minute) // until the leader has no work left
	return c
}

// showForgedRecords makes theForger answer with records of later epochs that are not signed by an accepted
// key.
func (c *accessTest) showForgedRecords() {
	self := c.peers[theForger]
	var records []node.Envelope
	for _, group := range []GroupID{c.id, {1}} {
		e, err := record.SealEpoch(self.n.Key(), group, &pinset.Epoch{Epoch: 3, Members: []pinset.EpochMember{{Peer: Peer(self.n.ID().String()), Vote: Voter}},
			Admin: Peer(self.n.ID().String())})
		if err != nil {
			c.t.Fatal(err)
		}
		records = append(records, e)
	}
	refuseAll(c.net.Host(self.n.ID()), wire.Admission{Error: RefusedEpoch, Epoch: 3, Message: "yours is over",
		Records: append(c.g.groupFile().EpochRecords(), records[0])})
}

// openings returns the ways in which a peer can open a stream. The first one is the correct one, if there is
// any.
func (c *accessTest) openings(who int) []wire.Opening {
	now := c.g.newStreamOpening()
	bare := wire.Opening{Group: c.id, Epoch: now.Epoch}
	forged := now
	forged.Record[0] ^= 1
	later := wire.Opening{Group: c.id, Epoch: 3, Record: pinset.Digest{7}}
	old := wire.Opening{Group: c.id, Epoch: 1}
	other := wire.Opening{Group: GroupID{9}, Epoch: now.Epoch}
	joins := bare
	joins.Join = true
	switch who {
	case theAdmin, theVoter, theThird, theLearner, theMember:
		return []wire.Opening{now}
	case theWriter, theReader:
		return []wire.Opening{bare, now}
	case theLeftOut:
		return []wire.Opening{old, bare, now, joins, forged, later}
	case theForger:
		return []wire.Opening{later, forged, bare, joins}
	}
	return []wire.Opening{bare, joins, now, forged, old, later, other}
}

// dial opens a stream from who to whom, with the opening of index way. It returns the error if that is
// refused.
func (c *accessTest) dial(who, way, whom int) (*ask.Conn, error) {
	key := [3]int{who, way, whom}
	if k := c.conns[key]; k != nil && k.Alive() {
		return k, nil
	}
	to := peer.AddrInfo{ID: c.peers[whom].n.ID()}
	s, a, err := wire.DialGroup(c.t.Context(), c.peers[who].n, to, wire.GroupProtocol, c.openings(who)[way])
	if err != nil {
		return nil, err
	}
	k := ask.NewConn(s, a.Nonce)
	go k.Read()
	c.conns[key] = k
	return k, nil
}

// hangUp closes all streams.
func (c *accessTest) hangUp() {
	for _, k := range c.conns {
		k.Stream.Reset()
		<-k.Ended
	}
	clear(c.conns)
}

// send sends a request. It retries up to twice if an old stream has just ended.
func (c *accessTest) send(who, way, whom int, r wire.Request) (a wire.Answer, err error) {
	for range 3 {
		var k *ask.Conn
		k, err = c.dial(who, way, whom)
		if err != nil {
			return wire.Answer{}, err
		}
		a, err = k.Ask(c.t.Context(), r)
		if !errors.Is(err, ask.ErrLost) {
			break
		}
	}
	return a, err
}

// server returns a member other than by, for its requests.
func (c *accessTest) server(by int) int {
	all := slices.DeleteFunc([]int{theAdmin, theVoter, theThird, theMember}, func(i int) bool { return i == by })
	return all[c.rng.IntN(len(all))]
}

// snapshot is what refused requests must not change: the state's hash, and the end of the log.
type snapshot struct {
	hash   pinset.Digest
	commit uint64
	epoch  uint64
}

func (c *accessTest) now() snapshot {
	n, err := c.g.activeNode()
	if err != nil {
		c.t.Fatal(err)
	}
	_, last := n.LastEntry()
	return snapshot{hashOf(c.t, c.g), last, c.g.Epoch()}
}

// wantRefused fails if a request was not refused, or without a reason.
func (c *accessTest) wantRefused(what string, a wire.Answer, err error) {
	c.t.Helper()
	c.sent++
	if err == nil {
		err = a.Err()
	}
	var r *RefusedError
	var e *AnswerError
	switch {
	case err == nil:
		c.t.Errorf("%s: accepted: %+v", what, a)
	case errors.As(err, &r) && r.Why != "" && r.Message != "":
	case errors.As(err, &e) && e.Word != "" && e.Message != "" && e.Word != wire.WordInternal:
	default:
		c.t.Errorf("%s: refused without a reason: %v", what, err)
	}
}

// wantUnchanged fails if requests have changed the state or the log.
func (c *accessTest) wantUnchanged(what string, before snapshot) {
	c.t.Helper()
	if now := c.now(); now != before {
		c.t.Fatalf("%s: the group has changed: %+v, before %+v", what, now, before)
	}
}

var closedPeerNames = [closedPeers]string{"admin", "voter", "third voter", "learner", "member", "writer", "reader",
	"stranger", "removed member", "member left out", "forger of an epoch"}

func (c *accessTest) refuseRequests(ops []wire.Op) {
	for _, o := range ops {
		for who := theVoter; who < closedPeers; who++ {
			if (slices.Contains(allowedOps[o], who) && o != wire.OpJoin) || who == theThird {
				continue
			}
			before := c.now()
			what := fmt.Sprintf("%s by the %s", o, closedPeerNames[who])
			for i := range c.cases {
				r := c.request(o)
				if i%4 > 0 {
					c.mutate(&r, "Origin")
				}
				way := i % len(c.openings(who))
				whom := c.server(who)
				if k, err := c.dial(who, way, whom); err == nil && i%4 == 3 {
					c.sendGarbled(what, k, r)
					continue
				}
				a, err := c.send(who, way, whom, r)
				c.wantRefused(what, a, err)
			}
			c.wantUnchanged(what, before)
		}
	}
}

// refuseWhereReadingIsOpen checks that strangers can only read if reading is open to all peers.
func (c *accessTest) refuseWhereReadingIsOpen(ops []wire.Op) {
	cl := c.peers[theAdmin].Client(c.id)
	if err := cl.SetOpen(c.t.Context(), true); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(5 * time.Minute)
	for _, o := range ops {
		before := c.now()
		what := fmt.Sprintf("%s by the stranger where everyone may read", o)
		for i := range c.cases {
			r := c.request(o)
			if answer.IsRead(o) || o == wire.OpStatus || o == wire.OpHolding {
				c.done(o, theStranger, c.server(theStranger), r)
				continue
			}
			if i%2 > 0 {
				c.mutate(&r, "Origin")
			}
			a, err := c.send(theStranger, 0, c.server(theStranger), r)
			c.wantRefused(what, a, err)
		}
		for range c.cases {
			a, err := c.send(theRemoved, 0, c.server(theRemoved), c.request(o))
			c.wantRefused(fmt.Sprintf("%s by the removed member where everyone may read", o), a, err)
		}
		c.wantUnchanged(what, before)
	}
	if err := cl.SetOpen(c.t.Context(), false); err != nil {
		c.t.Fatal(err)
	}
	c.hangUp()
	time.Sleep(5 * time.Minute)
}

// sendGarbled sends a request with a field of the wrong type. It must be refused, or the stream must end.
func (c *accessTest) sendGarbled(what string, k *ask.Conn, r wire.Request) {
	data, err := json.Marshal(r)
	if err != nil {
		c.t.Fatal(err)
	}
	var fields map[string]any
	if err := json.Unmarshal(data, &fields); err != nil {
		c.t.Fatal(err)
	}
	names := []string{"tag", "op", "client", "seq", "id", "kind", "expect", "role", "admit", "token", "nonce", "signature", "source", "addrs"}
	fields[names[c.rng.IntN(len(names))]] = []any{nil, -1, 1e300, "x", []int{1}, map[string]int{"a": 1}, true, strings.Repeat("z", 9000)}[c.rng.IntN(8)]
	fields["origin"] = ""
	tag := k.Tag.Add(1)
	if n, ok := fields["tag"].(float64); ok && n == 0 {
		fields["tag"] = tag
	}
	answers := make(chan wire.Answer, 1)
	k.Mu.Lock()
	k.Waiting[tag] = answers
	k.Mu.Unlock()
	data, err = json.Marshal(fields)
	if err != nil {
		c.t.Fatal(err)
	}
	k.Stream.Write(append(data, '\n'))
	select {
	case a := <-answers:
		if a.Error == "" {
			c.t.Errorf("%s: accepted: %s: %+v", what, data, a)
		}
	case <-k.Ended:
	case <-time.After(time.Second): // it was answered with another tag
	}
}

func (c *accessTest) refuseOrigins(ops []wire.Op) {
	for _, o := range ops {
		for who := theLearner; who < closedPeers; who++ {
			before := c.now()
			what := fmt.Sprintf("%s by the %s, for the admin", o, closedPeerNames[who])
			for i := range c.cases {
				r := c.request(o)
				r.Origin = c.g.c.selfPeer()
				if i%3 == 1 {
					r.Origin = Peer(c.peers[theVoter].n.ID().String())
				}
				if i%3 == 2 {
					c.mutate(&r, "Origin")
				}
				a, err := c.send(who, i%len(c.openings(who)), c.server(who), r)
				c.wantRefused(what, a, err)
			}
			c.wantUnchanged(what, before)
		}
	}
}

func (c *accessTest) refuseRaft() {
	for who := theLearner; who < closedPeers; who++ {
		before := c.now()
		what := "Raft's stream of the " + closedPeerNames[who]
		for i := range c.cases {
			to := peer.AddrInfo{ID: c.peers[c.server(who)].n.ID()}
			ways := c.openings(who)
			s, _, err := wire.DialGroup(c.t.Context(), c.peers[who].n, to, wire.RaftProtocol, ways[i%len(ways)])
			if err == nil {
				s.Reset()
			}
			c.wantRefused(what, wire.Answer{}, err)
		}
		c.wantUnchanged(what, before)
	}
	for who := range theLearner {
		to := (who + 1) % theLearner
		s, _, err := wire.DialGroup(c.t.Context(), c.peers[who].n, peer.AddrInfo{ID: c.peers[to].n.ID()}, wire.RaftProtocol, c.g.newStreamOpening())
		if err != nil {
			c.t.Errorf("Raft's stream of a voter: %v", err)
			continue
		}
		s.Reset()
		bare := wire.Opening{Group: c.id, Epoch: c.g.Epoch()}
		_, _, err = wire.DialGroup(c.t.Context(), c.peers[who].n, peer.AddrInfo{ID: c.peers[to].n.ID()}, wire.RaftProtocol, bare)
		if !isRefusal(err, RefusedSplit) {
			c.t.Errorf("Raft's stream of a voter that does not know how the epoch began: %v", err)
		}
	}
}
