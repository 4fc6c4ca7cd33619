package access

import (
	"crypto/sha256"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/limit"
)

const (
	triesMax        = 10              // number of wrong tokens that are allowed in quick succession
	tryEvery        = 6 * time.Second // time until another wrong token is allowed
	failedLoginsMax = 4096            // maximum number of addresses whose wrong tokens are counted
	tryNetwork      = 64              // an IPv6 network with this prefix length counts as one address, because one machine can use all of it
)

// tokenTries limits how many tokens one address can try, because users can choose weak tokens. A repeated wrong
// token is counted once, so that programs with old tokens do not lock out other programs on their machine.
// Login codes and the credentials of sessions need no limit, because they have 256 random bits.
type tokenTries struct {
	mu sync.Mutex
	by map[netip.Prefix]*failedLogin // guarded by mu; at most failedLoginsMax
}

// failedLogin is an address that has sent a wrong token.
type failedLogin struct {
	wrong [][sha256.Size]byte // digests of the last wrong tokens from this address; at most triesMax
	free  time.Time           // time at which this address may send triesMax wrong tokens again
}

// allowsAttemptFrom reports whether another token from this address may be checked.
func (t *tokenTries) allowsAttemptFrom(remote string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.by[clientAddrPrefix(remote)]
	return known == nil || known.free.Sub(now) <= (triesMax-1)*tryEvery
}

func (t *tokenTries) recordWrongToken(remote, token string, now time.Time) {
	from := clientAddrPrefix(remote)
	digest := sha256.Sum256([]byte(token))
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.by[from]
	if known == nil {
		t.makeRoom(now)
		known = &failedLogin{free: now}
		t.by[from] = known
	}
	if slices.Contains(known.wrong, digest) {
		return
	}
	if known.free.Before(now) {
		known.free = now
	}
	known.wrong = append(known.wrong[max(0, len(known.wrong)+1-triesMax):], digest)
	known.free = known.free.Add(tryEvery)
}

// makeRoom makes room for one more address. The caller holds t.mu.
func (t *tokenTries) makeRoom(now time.Time) {
	if t.by == nil {
		t.by = map[netip.Prefix]*failedLogin{}
	}
	if len(t.by) < failedLoginsMax {
		return
	}
	maps.DeleteFunc(t.by, func(_ netip.Prefix, known *failedLogin) bool { return known.free.Before(now) })
	limit.MakeRoom(t.by, failedLoginsMax) // if too many addresses are still limited, forget some of them
}

// clientAddrPrefix returns the addresses that count as the same machine as a request's RemoteAddr: a single IPv4
// address, or an IPv6 network.
func clientAddrPrefix(remote string) netip.Prefix {
	at, _ := netip.ParseAddrPort(remote)
	addr := at.Addr().Unmap()
	network, _ := addr.Prefix(min(addr.BitLen(), tryNetwork))
	return network
}
