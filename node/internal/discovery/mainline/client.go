package mainline

import (
	"context"
	"crypto/rand"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// defaultEntries belong to four operators: the projects libtorrent, Transmission, Ouinet and pkarr.
var defaultEntries = []string{"dht.libtorrent.org:25401", "dht.transmissionbt.com:6881", "router.bt.ouinet.work:6881", "relay.pkarr.org:6881"}

const (
	// nodesFile has the nodes that have answered last, in the compact form of BEP 5. Damage only costs some of them.
	nodesFile = "mainline-nodes"
	knownMax  = 64

	answerMax = 2 * time.Second
	// refreshEvery is the interval of lookups. Nodes come and go, and keep an item for about two hours.
	refreshEvery = 20 * time.Minute
	// saveEvery is the time between two writes of nodesFile. It is long, so that the disk can sleep.
	saveEvery = 12 * time.Hour
	retryMin  = 2 * time.Second
	retryMax  = 5 * time.Minute
)

// wire is Sockets, or a simulated network.
type wire interface {
	isOpen() bool
	deliverTo(func(dict, netip.AddrPort))
	send(b []byte, to netip.AddrPort)
	knock(to netip.AddrPort, ttl int)
	reaches(closed netip.AddrPort, ttl int) bool
	beginTurn(to netip.AddrPort)
}

type Config struct {
	Sockets wire
	Entries []string // HOST:PORT; empty: the built-in ones
	Dir     string   // for nodesFile; empty: nothing is stored
	// Moved returns a channel that is closed when this machine next changes its network.
	Moved func() <-chan struct{}
	Log   *slog.Logger

	Guessing Guessing
}

// Status is what the last lookup has shown.
type Status struct {
	Tried bool // a lookup has ended
	Nodes int  // how many have answered
	// IsStrict means that the NAT uses another port for each destination, so that no hole can be punched into it.
	IsStrict bool
}

// Client asks the DHT, and answers nobody. Its methods are safe for concurrent use.
type Client struct {
	cfg     Config
	id      string
	changed chans.Bell // rings after each lookup
	lost    chans.Bell // rings when Test gets no answer

	guesses peerGuesses

	mu      sync.Mutex // guards the fields below
	pending map[transaction]chan answer
	known   []node // the newest last
	status  Status
}

const transactionLen = 4 // the nodes of pkarr accept no other

type transaction struct {
	id   string
	with netip.AddrPort
}

// New returns a client, which sends nothing before Run or Meet is called.
func New(cfg Config) *Client {
	if len(cfg.Entries) == 0 {
		cfg.Entries = defaultEntries
	}
	c := &Client{cfg: cfg, id: randomBytes(idLen), pending: map[transaction]chan answer{}}
	c.loadNodes()
	cfg.Sockets.deliverTo(c.receive)
	return c
}

func randomBytes(n int) string {
	b := make([]byte, n)
	rand.Read(b)
	return string(b)
}

// Run keeps the status and the remembered nodes fresh, until ctx ends.
func (c *Client) Run(ctx context.Context) {
	var saved time.Time
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: retryMin, Max: retryMax}, c.cfg.Moved, c.lost.Next) {
		if len(c.lookUp(ctx, randomBytes(idLen)).holders) > 0 {
			attempt.Pause = refreshEvery
			attempt.Next = retryMin
			if time.Since(saved) >= saveEvery {
				saved = time.Now()
				c.saveNodes()
			}
		}
	}
}

// Status returns the zero value if c is nil.
func (c *Client) Status() Status {
	if c == nil {
		return Status{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

// AwaitStatus is like Status, but first waits for the end of the first lookup, or of ctx.
func (c *Client) AwaitStatus(ctx context.Context) Status {
	if c == nil {
		return Status{}
	}
	if changed := c.changed.Next(); !c.Status().Tried {
		chans.Await(ctx, changed)
	}
	return c.Status()
}

// Test corrects the status if the nodes that have answered last are silent now. If they answer, it takes one round trip.
func (c *Client) Test(ctx context.Context) {
	if c.Status().Nodes == 0 {
		return
	}
	ctx, end := context.WithCancel(ctx)
	defer end()
	var asking sync.WaitGroup
	known := c.listKnown()
	for _, n := range known[max(0, len(known)-closest):] {
		asking.Go(func() {
			if _, ok := c.ask(ctx, n.addr, "find_node", dict{"target": c.id}); ok {
				end()
			}
		})
	}
	asking.Wait()
	if ctx.Err() == nil {
		c.recordLookup(nil, nil, false)
		c.lost.Ring()
	}
}

func (c *Client) ask(ctx context.Context, to netip.AddrPort, method string, args dict) (_ answer, ok bool) {
	t := transaction{randomBytes(transactionLen), to}
	result := make(chan answer, 1)
	c.mu.Lock()
	c.pending[t] = result
	c.mu.Unlock()
	defer c.endTransaction(t)
	c.sendQuery(t, method, args)
	select {
	case a := <-result:
		return a, true
	case <-time.After(answerMax):
	case <-ctx.Done():
	}
	return answer{}, false
}

// askAll asks the authors of earlier answers at once. It yields their indexes and their new answers, as these arrive.
func (c *Client) askAll(ctx context.Context, earlier []answer, method string, args func(answer) dict) iter.Seq2[int, answer] {
	return func(yield func(int, answer) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var asking sync.WaitGroup
		defer asking.Wait()
		defer cancel()
		answers := make([]answer, len(earlier))
		ended := make(chan int, len(earlier))
		for i, e := range earlier {
			asking.Go(func() {
				answers[i], _ = c.ask(ctx, e.from.addr, method, args(e)) // silence has no author
				ended <- i
			})
		}
		for range earlier {
			i := <-ended
			if answers[i].from.addr.IsValid() && !yield(i, answers[i]) {
				return
			}
		}
	}
}

func (c *Client) sendQuery(t transaction, method string, args dict) {
	args["id"] = c.id
	c.cfg.Sockets.send(encodeQuery(t.id, method, args), t.with)
}

// endTransaction returns nil if the transaction is unknown, or has ended.
func (c *Client) endTransaction(t transaction) chan<- answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer delete(c.pending, t)
	return c.pending[t]
}

// receive drops all but the first valid answer of the node that was asked. It never waits, because QUIC's reader calls it.
func (c *Client) receive(message dict, from netip.AddrPort) {
	a, ok := parseAnswer(message, from)
	if !ok {
		c.receiveProbe(message, from)
		return
	}
	if result := c.endTransaction(transaction{field[string](message, "t"), from}); result != nil {
		result <- a
	}
}

func (c *Client) listKnown() []node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.known)
}

// recordLookup forgets the silent nodes only if others have answered, because this machine may be offline.
func (c *Client) recordLookup(asked map[netip.AddrPort]bool, answers []answer, isStrict bool) {
	defer c.changed.Ring()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status = (Status{true, len(answers), isStrict})
	if len(answers) == 0 {
		return
	}
	c.known = slices.DeleteFunc(c.known, func(n node) bool { return asked[n.addr] })
	for _, a := range answers {
		c.known = append(c.known, a.from)
	}
	c.known = c.known[max(0, len(c.known)-knownMax):]
}

func (c *Client) loadNodes() {
	if c.cfg.Dir == "" {
		return
	}
	f, err := osfile.Open(filepath.Join(c.cfg.Dir, nodesFile))
	if err != nil {
		return // the entry nodes remain
	}
	defer f.Close()
	compact, _ := io.ReadAll(io.LimitReader(f, knownMax*(idLen+addrLen))) // a part is as good
	c.known = parseNodes(string(compact), knownMax)
}

func (c *Client) saveNodes() {
	if c.cfg.Dir == "" {
		return
	}
	if err := osfile.WriteFile(filepath.Join(c.cfg.Dir, nodesFile), []byte(encodeNodes(c.listKnown()))); err != nil {
		c.cfg.Log.Warn("saving the nodes of the Mainline DHT failed", "err", err)
	}
}

// askEntry returns the nodes that an entry node names. It uses find_node, because some entry nodes know nothing else.
func (c *Client) askEntry(ctx context.Context, hostPort, target string) []node {
	host, service, _ := net.SplitHostPort(hostPort) // after an error in any of these steps, there is no address to contact
	port, _ := strconv.ParseUint(service, 10, 16)
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip4", host)
	for _, ip := range ips {
		if addr := netip.AddrPortFrom(ip.Unmap(), uint16(port)); mayContact(addr) {
			if a, ok := c.ask(ctx, addr, "find_node", dict{"target": target}); ok || ctx.Err() != nil {
				return a.nodes
			}
		}
	}
	return nil
}
