package words

import (
	"context"
	"errors"
	"path"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// greetAgainAfter is when a greeting is repeated, because a datagram may be lost. Neighbors ignore a repetition for 100 ms.
const greetAgainAfter = 110 * time.Millisecond

// lookForDeviceAndFolder lets the devices tell their names, and returns what the parts mean if no device has such a name.
//
// Devices have listenTime, unless a folder of that name is found. Then they have as long as a search gives a neighbor that
// contradicts the first answer.
func (q *inquiry) lookForDeviceAndFolder(ctx context.Context, parts []string) (report.Meaning, error) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	searching, endSearch := context.WithCancel(ctx)
	defer endSearch()

	claimed := make(chan struct{})
	tasks.Go(func() {
		if q.connectToFolder(searching, parts[0]) {
			close(claimed)
		}
	})

	heard := q.listenForNeighbors()
	var calling sync.WaitGroup
	calling.Go(func() { q.CallDevice(ctx, parts[0], q.options.Peers) })
	q.awaitQuickNeighbors(ctx, heard)
	calling.Wait()

	if q.hasDevice(parts) { // its name is not searched for
		chans.Await(ctx, heard) // another device may have the same name
		return report.Meaning{}, &report.UnknownOwnerError{First: parts[0], Rest: parts[1], Search: report.ErrNotFound}
	}

	tasks.Go(func() {
		if chans.Await(searching, heard) == nil && q.hasDevice(parts) {
			endSearch()
		}
	})
	m, isFound, err := q.interpretFolder(searching, parts, claimed)
	if !isFound {
		chans.Await(ctx, heard)
	}
	return m, err
}

func (in *Interpreter) hasDevice(parts []string) bool {
	_, _, err := in.cutDevice(parts)
	return !errors.Is(err, report.ErrNotFound)
}

// connectToFolder connects to the first neighbor that claims the name, because the download will probably need it.
func (in *Interpreter) connectToFolder(ctx context.Context, folder string) (isConnected bool) {
	w, err := names.ParseWhat(folder)
	if err != nil || CheckSearchable(folder) != nil || CheckSearchable(string(w.Name)) != nil {
		return false
	}
	p, ok := in.awaitNeighborWithName(ctx, w)
	if !ok {
		return false
	}

	table := claims.TableOf(ctx)
	if table != nil {
		table.Claim(p)
	}
	err = in.Node.Connect(ctx, p)
	if table != nil && (err == nil || node.LossOf(err) == node.ErrBroken) {
		table.RecordDial(in.Node, p.ID)
	}
	return err == nil
}

// recordConnectedClaimers makes the command wait for a neighbor that has accepted the connection of connectToFolder, and has been
// silent since. table may be nil.
func (in *Interpreter) recordConnectedClaimers(table *claims.Table) {
	if table == nil {
		return
	}
	for _, id := range table.ListClaimers(claims.Untried) {
		if in.Node.Connected(id) {
			table.RecordDial(in.Node, id)
		}
	}
}

// awaitQuickNeighbors returns after Resolver.LANAfterFirst, or earlier if heard is closed.
func (in *Interpreter) awaitQuickNeighbors(ctx context.Context, heard <-chan struct{}) {
	ctx, cancel := patience.WithTimeout(ctx, in.Resolver.LANAfterFirst)
	defer cancel()

	again := time.After(greetAgainAfter)
	for {
		select {
		case <-again:
			in.Node.Greet()
		case <-heard:
			return
		case <-ctx.Done():
			return
		}
	}
}

// interpretFolder decides about FOLDER/PATH, where FOLDER is a name or a short ID. isFound is true if something has that name.
func (q *inquiry) interpretFolder(ctx context.Context, parts []string, claimed <-chan struct{}) (m report.Meaning, isFound bool, err error) {
	folder, err := names.ParseWhat(parts[0])
	if err != nil {
		return m, false, err
	}
	m, err = q.interpretName(ctx, report.Meaning{What: folder, Inside: names.Path(path.Join(parts[1:]...))})
	if err != nil || m.Doubt != "" {
		return m, false, err
	}
	if q.hasOwnName(parts[0]) {
		return m, true, nil
	}

	table := claims.TableOf(ctx)
	q.recordConnectedClaimers(table)
	err = q.checkNameIsShared(ctx, table, folder, claimed)
	if table != nil && len(table.ListClaimers(claims.Lost)) > 0 {
		return m, false, nil // the download waits for that device
	}
	if errors.Is(err, report.ErrNotFound) || errors.Is(err, report.ErrUnreachable) {
		return report.Meaning{}, false, &report.UnknownOwnerError{First: parts[0], Rest: parts[1], Search: err}
	}
	return m, err == nil, nil // the caller's own search reports other errors
}

// checkNameIsShared returns the error of a search for w, or nil as soon as claimed is closed. It does not wait for
// other publishers then, because the caller's own search does that.
func (q *inquiry) checkNameIsShared(ctx context.Context, table *claims.Table, w names.What, claimed <-chan struct{}) error {
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	isClaimed := false
	asking.Go(func() {
		isClaimed = chans.Await(ctx, claimed) == nil
		if isClaimed {
			cancel()
		}
	})

	_, err := q.Resolver.FindAndRecord(ctx, table, w, resolve.FindOptions{Peers: q.options.Peers, Any: true})
	cancel()
	asking.Wait()
	if isClaimed {
		return nil
	}
	return err
}

// awaitNeighborWithName returns false when ctx ends, and at once unless w is a bare name.
func (in *Interpreter) awaitNeighborWithName(ctx context.Context, w names.What) (_ peer.AddrInfo, ok bool) {
	if !w.ID.IsZero() || w.Prefix != "" || w.Group != "" || !w.At.IsZero() {
		return peer.AddrInfo{}, false
	}
	for p := range in.Node.Want(ctx, w.Name.Key()) {
		if !in.Book.Blocked(p.ID, content.ID{}) {
			return p, true
		}
	}
	return peer.AddrInfo{}, false
}
