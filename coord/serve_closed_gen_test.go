package coord

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/ask"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share/content"
)

func (c *accessTest) fill(b []byte) {
	for i := range b {
		b[i] = byte(c.rng.Uint32())
	}
}

// request returns a request that would be executed if the peer had permission.
func (c *accessTest) request(o wire.Op) wire.Request {
	r := wire.Request{Op: o}
	id := content.Root([]byte("a"))
	switch o {
	case wire.OpResolve:
		r.Lookup = "na"
	case wire.OpPins, wire.OpStatus, wire.OpMembers, wire.OpLog, wire.OpRejoin:
		return r
	case wire.OpPin:
		p := pinOf(fmt.Sprint(c.rng.Uint32()))
		r.ID = &p.ID
		r.Replicas = 3
		r.Expect = ExpectAny
		r.Name, r.Lookup = string(p.Name), p.Name.Lookup()
		r.Kind = p.Kind
		r.Size = p.Size
	case wire.OpUnpin:
		r.ID = &id
		r.Expect = ExpectAny
	case wire.OpInvite:
		var k pinset.Key
		c.fill(k[:])
		r.Token = &k
		r.Admit = AsVoter
		r.TTL = time.Hour.Milliseconds()
	case wire.OpRemove:
		r.Peer = Peer(c.peers[theThird].n.ID().String())
	case wire.OpVote, wire.OpUnvote:
		r.Peer = Peer(c.peers[theLearner].n.ID().String())
	case wire.OpGrant:
		r.Peer = Peer(c.peers[theStranger].n.ID().String())
		r.Role = RoleAdmin
	case wire.OpRevoke:
		r.Peer = Peer(c.peers[theReader].n.ID().String())
		r.Role = RoleReader
	case wire.OpUpdate:
		r.Addrs = []string{"/ip4/10.9.9.9/tcp/1"}
	case wire.OpReport:
		r.Report = &wire.Report{Held: []content.ID{id}}
	case wire.OpSet:
		r.Grace = GraceDefault.Milliseconds()
	case wire.OpHolding, wire.OpDiscard:
		r.IDs = []content.ID{id}
	case wire.OpJoin:
		var k pinset.Key
		var s pinset.Signature
		c.fill(k[:])
		c.fill(s[:])
		r.Token = &k
		r.Signature = &s
	}
	c.fill(r.Client[:])
	r.Seq = 1 + c.rng.Uint64N(1<<40)
	return r
}

// mutate sets up to three fields of a request to random values. It does not change Op, Tag and the fields in
// kept.
func (c *accessTest) mutate(r *wire.Request, kept ...string) {
	v := reflect.ValueOf(r).Elem()
	for range 1 + c.rng.IntN(3) {
		i := c.rng.IntN(v.NumField())
		if name := v.Type().Field(i).Name; name != "Op" && name != "Tag" && !slices.Contains(kept, name) {
			c.any(v.Field(i))
		}
	}
	if r.Op == wire.OpRemove && slices.ContainsFunc(c.peers, func(p *testPeer) bool { return Peer(p.n.ID().String()) == r.Peer }) {
		r.Peer = c.g.c.selfPeer() // removing itself would be allowed, because it is the same as leaving
	}
}

func (c *accessTest) any(v reflect.Value) {
	switch x := v.Addr().Interface().(type) {
	case *pinset.Kind:
		*x = pinset.Kind(c.rng.IntN(3))
		return
	case *pinset.Roles:
		*x = pinset.Roles(c.rng.IntN(16))
		return
	case *pinset.Admission:
		*x = pinset.Admission(c.rng.IntN(5))
		return
	}
	switch v.Kind() {
	case reflect.String:
		texts := []string{"", "stale", " ", "\x1b[2J", "na", "\u202e", "../../etc", strings.Repeat("ü", 300), strings.Repeat("&", 200), // the requests of joining peers are short
			string(c.g.c.selfPeer()), c.peers[theReader].n.ID().String(), c.id.String()}
		v.SetString(texts[c.rng.IntN(len(texts))])
	case reflect.Uint64:
		v.SetUint([]uint64{0, 1, c.rng.Uint64(), 1<<64 - 1, pinset.IntMax}[c.rng.IntN(5)])
	case reflect.Int, reflect.Int64:
		v.SetInt([]int64{0, 1, -1, c.rng.Int64(), -1 << 63, 1<<63 - 1, pinset.IntMax}[c.rng.IntN(7)])
	case reflect.Bool:
		v.SetBool(c.rng.IntN(2) == 0)
	case reflect.Uint8:
		v.SetUint(uint64(c.rng.Uint32() & 0xff))
	case reflect.Array:
		for i := range v.Len() {
			c.any(v.Index(i))
		}
	case reflect.Pointer:
		if c.rng.IntN(3) == 0 {
			v.SetZero()
			return
		}
		v.Set(reflect.New(v.Type().Elem()))
		c.any(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			c.any(v.Field(i))
		}
	case reflect.Slice:
		n := []int{0, 1, 8, 9, 200}[c.rng.IntN(5)]
		if k := v.Type().Elem().Kind(); k == reflect.Array || k == reflect.Struct { // about 70 bytes each
			n = min(n, 9)
		}
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range min(n, 4) {
			c.any(v.Index(i))
		}
	}
}

// joinBy makes a peer join with a token on a new stream. change can modify the signed statement.
func (c *accessTest) joinBy(who, whom int, t Token, change func(statement *joining)) (wire.Answer, error) {
	joins := slices.IndexFunc(c.openings(who), func(o wire.Opening) bool { return o.Join })
	if joins < 0 {
		joins = 0
	}
	k, err := c.dial(who, joins, whom)
	if err != nil {
		return wire.Answer{}, err
	}
	r := c.request(wire.OpJoin)
	c.fill(r.Nonce[:])
	j := joining{c.id, c.g.Epoch(), Peer(c.peers[who].n.ID().String()), Peer(c.peers[whom].n.ID().String()), r.Nonce, k.Nonce}
	if change != nil {
		change(&j)
	}
	key := t.PublicKey()
	signature := pinset.Signature(ed25519.Sign(t.Key(), invite.JoinStatement(j.group, j.epoch, j.joiner, j.member, j.theirs, j.ours)))
	r.Token = &key
	r.Signature = &signature
	return k.Ask(c.t.Context(), r)
}

type joining struct {
	group          GroupID
	epoch          uint64
	joiner, member Peer
	theirs, ours   wire.Nonce
}

func (c *accessTest) refuseTokens() {
	good := c.invite(AsReader)
	used := c.invite(AsReader)
	if a, err := c.joinBy(theForger, theAdmin, used, nil); err != nil || a.Error != "" {
		c.t.Fatalf("join by a good token: %+v, %v", a, err)
	}
	expired, err := c.peers[theAdmin].Client(c.id).Invite(c.t.Context(), AsVoter, time.Second)
	if err != nil {
		c.t.Fatal(err)
	}
	mine := c.invite(AsReader)
	if a, err := c.joinBy(theLeftOut, theAdmin, mine, nil); err != nil || a.Error != "" {
		c.t.Fatalf("join by a good token: %+v, %v", a, err)
	}
	if err := c.peers[theAdmin].Client(c.id).Remove(c.t.Context(), c.peers[theLeftOut].n.ID()); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(5 * time.Minute)
	forged := func() Token {
		var seed [32]byte
		c.fill(seed[:])
		return invite.NewToken(Link{}, seed)
	}
	other := Peer(c.peers[theWriter].n.ID().String())
	for _, x := range []struct {
		name   string
		who    int
		token  func() Token
		change func(*joining)
	}{
		{"one that was used", theStranger, func() Token { return used }, nil},
		{"one that the same peer used, which was removed since", theLeftOut, func() Token { return mine }, nil},
		{"one that has expired", theStranger, func() Token { return expired }, nil},
		{"a forged one", theStranger, forged, nil},
		{"a good one, by a member", theMember, func() Token { return good }, nil},
		{"a signature for another joiner", theStranger, func() Token { return good }, func(j *joining) { j.joiner = other }},
		{"a signature for another member", theStranger, func() Token { return good }, func(j *joining) { j.member = other }},
		{"a signature for another stream", theStranger, func() Token { return good }, func(j *joining) { c.fill(j.ours[:]) }},
		{"a signature with another nonce", theStranger, func() Token { return good }, func(j *joining) { c.fill(j.theirs[:]) }},
		{"a signature for another group", theStranger, func() Token { return good }, func(j *joining) { c.fill(j.group[:]) }},
		{"a signature for the epoch before", theStranger, func() Token { return good }, func(j *joining) { j.epoch-- }},
		{"a signature for a later epoch", theStranger, func() Token { return good }, func(j *joining) { j.epoch = c.rng.Uint64() }},
	} {
		before := c.now()
		for range c.cases {
			a, err := c.joinBy(x.who, c.server(x.who), x.token(), x.change)
			c.wantRefused("join: "+x.name, a, err)
		}
		c.wantUnchanged("join: "+x.name, before)
	}
	if a, err := c.joinBy(theStranger, theVoter, good, nil); err != nil || a.Error != "" {
		c.t.Errorf("join by a good token: %+v, %v", a, err)
	}
}

// allow sends the permitted requests. Those that remove a member come last.
func (c *accessTest) allow(ops []wire.Op) {
	last := []wire.Op{wire.OpRemove, wire.OpRevoke, wire.OpRejoin, wire.OpLeave}
	slices.SortStableFunc(ops, func(a, b wire.Op) int { return slices.Index(last, a) - slices.Index(last, b) })
	for _, o := range ops {
		for _, who := range allowedOps[o] {
			if o == wire.OpJoin {
				continue // refuseTokens ends with one
			}
			for _, whom := range []int{theAdmin, theThird} {
				if whom == who {
					whom = theVoter
				}
				r := c.request(o)
				switch {
				case whom == theThird && (o == wire.OpRejoin || o == wire.OpLeave):
					continue // it was executed
				case o == wire.OpUnpin:
					c.pin(theAdmin, c.id, "a")
				case o == wire.OpRemove:
					r.Peer = Peer(c.peers[theForger].n.ID().String())
					if whom == theThird {
						r.Peer = Peer(c.peers[theStranger].n.ID().String())
					}
				case o == wire.OpRevoke && whom == theThird:
					r.Peer = Peer(c.peers[theWriter].n.ID().String())
					r.Role = RoleWriter
				case o == wire.OpGrant && whom == theThird:
					r.Role = RoleWriter
				}
				c.done(o, who, whom, r)
			}
		}
	}
}

// done fails if a permitted request is not executed. It retries after elections.
func (c *accessTest) done(o wire.Op, who, whom int, r wire.Request) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%s by the %s is done", o, closedPeerNames[who]), func() bool {
		a, err := c.send(who, 0, whom, r)
		if err == nil {
			err = a.Err()
		}
		if answered := (*AnswerError)(nil); errors.As(err, &answered) && answered.Word == wire.WordNotLeader {
			whom = theAdmin // a member without a vote does not forward it
			return false
		}
		if err != nil && !errors.Is(err, ErrNoLeader) && !errors.Is(err, ask.ErrLost) {
			c.t.Fatalf("%s by the %s: %v", o, closedPeerNames[who], err)
		}
		return err == nil
	})
	synctest.Wait()
}
