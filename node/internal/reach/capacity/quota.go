package capacity

import (
	"net/netip"

	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// Most is the value of perFree with which one network may take 16/17 of all, so that a campus behind one address fits.
const Most = 16

// Quota divides something scarce among networks. A network gets one more only while it has fewer than perFree for each
// one that is still free, so some always remain for others. Source: Choudhury, Hahne, "Dynamic Queue Length Thresholds for
// Shared-Memory Packet Switches", IEEE/ACM Transactions on Networking, 1998. It is not safe for concurrent use.
type Quota struct {
	free    int
	perFree int
	by      limit.Counter[netip.Prefix]
}

// NewQuota returns a quota of which one network may take perFree/(perFree+1).
func NewQuota(total, perFree int) Quota { return Quota{free: total, perFree: perFree} }

// Allows reports whether a network may take one more.
func (q *Quota) Allows(network netip.Prefix) bool { return q.by[network] < q.perFree*q.free }

// Take gives a network one more, whatever Allows says.
func (q *Quota) Take(network netip.Prefix) {
	q.free--
	q.by.Add(network)
}

// Release undoes one call of Take.
func (q *Quota) Release(network netip.Prefix) {
	q.free++
	q.by.Leave(network)
}
