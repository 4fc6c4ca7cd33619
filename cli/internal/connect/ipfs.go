package connect

import (
	"bufio"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// JoinIPFS makes the running peer join the IPFS network for one command. The shares of that peer are not
// announced there, but strangers can then connect to it, so the public ones are named.
func JoinIPFS(ctx context.Context, con *console.Console, use *Session, req control.IPFSRequest) error {
	if use.ipfsObstacle != nil {
		return use.ipfsObstacle
	}
	before, err := use.SwitchIPFS(ctx, control.IPFSRequest{})
	if err != nil || (before.On && req.On == nil && !req.Mainline) {
		return err
	}
	if _, err := use.SwitchIPFS(ctx, req); err != nil {
		return err
	}
	if hello := use.Hello(); !before.On && req.On == nil && hello.ServesShares() {
		if names, _ := namePublicShares(ctx, use.Client, staysNear); names != "" { // the peer has joined, so ignore the error
			con.PrintNote("until process %d ends, people on the internet who learn its address can also download %s", hello.PID, names)
		}
	}
	return nil
}

const (
	// localSearch is how long get searches the local network for the sender of a code before it asks whether to search
	// the internet.
	localSearch = 3 * time.Second
	// internetSearch is the minimum duration of a search on the internet. If the running search fails sooner after the
	// peer has joined the IPFS network, it is repeated.
	internetSearch = 20 * time.Second
)

// CodeSearch is a request that begins with the search for the peer that has made a code.
type CodeSearch struct {
	Run      func(on func(api.Event)) error // sends the request
	IsFound  func(api.Event) bool           // reports whether an event proves that the peer was found
	Print    func(api.Event)                // prints an event of the request
	Progress *console.Progress              // is erased before the user is asked
	Lasting  bool                           // the peers must also find each other after a restart
}

// SearchLANThenInternet runs a search. If nobody on the local network answers, and the user has not chosen another way
// to find peers, it asks whether to search the internet as well. The first search continues meanwhile.
func SearchLANThenInternet(ctx context.Context, con *console.Console, use *Session, search CodeSearch) error {
	if !con.IsInteractive() || !use.Settings.LacksWANChoice() {
		return search.Run(search.Print)
	}
	var mu sync.Mutex // guards the output and asking
	asking := false
	searching, found := context.WithCancel(ctx)
	defer found()
	answered := make(chan struct{})
	var joined time.Time // when the peer joined the IPFS network; read it only after answered is closed
	go func() {
		defer close(answered)
		if chans.Await(searching, time.After(localSearch)) != nil {
			return
		}
		if now, err := use.SwitchIPFS(searching, control.IPFSRequest{}); err != nil || !now.Ask {
			return
		}
		mu.Lock()
		search.Progress.EraseBar()
		asking = true
		mu.Unlock()
		agreed := askToJoinIPFS(searching, con, use, search.Lasting)
		mu.Lock()
		defer mu.Unlock()
		asking = false
		if agreed {
			joined = time.Now()
		}
	}()
	on := func(e api.Event) {
		if search.IsFound(e) {
			found()
			<-answered
		}
		mu.Lock()
		defer mu.Unlock()
		if !asking {
			search.Print(e)
		}
	}
	err := search.Run(on)
	if e := fault.Of(err); e == nil || e.Kind != fault.KindNoSender {
		return err
	}
	if err := chans.Await(ctx, answered); err != nil {
		return err
	}
	if time.Since(joined) > internetSearch {
		return err
	}
	return search.Run(on)
}

// IPFSConsequences is what a user must know before the setting internet is saved.
const IPFSConsequences = "Strangers in the networks of IPFS and BitTorrent then see your IP address, and what you share with add can be found from anywhere."

// AsksForInternet reports whether a line that the user has typed into a waiting command asks to join the public networks.
func AsksForInternet(line string) bool { return strings.EqualFold(line, "i") }

// askToJoinIPFS asks whether to search the internet. If the user agrees, the running peer joins the IPFS network. The
// setting internet is saved if saveSetting is true, or if the answer is "always". ctx ends when the question is no longer
// needed.
func askToJoinIPFS(ctx context.Context, con *console.Console, use *Session, saveSetting bool) (agreed bool) {
	req := control.IPFSRequest{Now: true, Mainline: true}
	question := "Not on this network. Search the internet? Strangers in the networks of IPFS and BitTorrent then see your IP address. [y/N/always] "
	if saveSetting {
		req.On = &req.Now
		question = "Not on this network. Search the internet, now and from now on? That saves the setting internet = true.\n" + IPFSConsequences + " [y/N] "
	}
	answer, err := con.Ask(ctx, bufio.NewReaderSize(con.IO.In, console.AnswerMax), question)
	if err != nil {
		return false
	}
	if strings.EqualFold(answer, "always") {
		req.On = &req.Now
	} else if !console.IsYes(answer) {
		return false
	}
	if err = JoinIPFS(ctx, con, use, req); err != nil {
		con.PrintWarning("the internet is not searched: %s", fault.Of(err).Message)
	}
	return err == nil
}
