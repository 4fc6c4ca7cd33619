package mainline

import (
	"context"
	"net/netip"
	"slices"
	"time"
)

// writesMax is how often one item is written to all holders. After that, polls find those that lack it.
const writesMax = 3

// poll reads the board at one holder, and writes it there if the holder lacks the newest item. It does not name the
// sequence number that it knows, because the answer for the same item might then look like the one for none.
func (a *attendee) poll(ctx context.Context, holder *answer) (seenAs netip.AddrPort, ok bool) {
	now, ok := a.client.ask(ctx, holder.from.addr, "get", dict{"target": a.board.target()})
	if !ok {
		return netip.AddrPort{}, false
	}
	if now.token != "" {
		holder.token = now.token
	}
	a.read(now.item)
	switch {
	case !a.isOnBoard():
	case now.item == a.item:
		a.reportPosted()
	default:
		a.sendItem(*holder)
	}
	return now.seenAs, true
}

// read takes the cards of the newest genuine item. An older one may be a replay.
func (a *attendee) read(items ...item) {
	for _, i := range items {
		if i.seq <= a.item.seq {
			continue
		}
		if cards, ok := a.board.open(i); ok {
			a.item = i
			a.cards = cards
		}
	}
}

func (a *attendee) isOnBoard() bool { return slices.ContainsFunc(a.cards, a.own.isSame) }

// keepCardOnBoard writes the own card if it is missing, for example because another guest has written at the same time.
// It writes it again if too few holders have confirmed it.
func (a *attendee) keepCardOnBoard(ctx context.Context) {
	if !a.isOnBoard() {
		a.replaceItem(withCard(a.cards, a.own))
		a.writesLeft = writesMax
	}
	if a.writesLeft == 0 {
		return
	}
	a.writesLeft--
	if a.write(ctx) {
		a.writesLeft = 0
	}
}

func (a *attendee) replaceItem(cards []Card) {
	a.item = a.board.seal(cards, max(a.item.seq+1, time.Now().UnixMicro()))
	a.cards = cards
}

// write sends the item to all holders, and waits until half of them have confirmed it.
func (a *attendee) write(ctx context.Context) (isConfirmed bool) {
	confirmed := 0
	for range a.client.askAll(ctx, a.place.holders, "put", a.describePut) {
		a.reportPosted()
		confirmed++
		if 2*confirmed >= len(a.place.holders) {
			return true
		}
	}
	return false
}

// sendItem does not wait for the answer.
func (a *attendee) sendItem(holder answer) {
	a.client.sendQuery(transaction{randomBytes(transactionLen), holder.from.addr}, "put", a.describePut(holder))
}

func (a *attendee) describePut(holder answer) dict {
	return dict{"token": holder.token, "k": string(a.board.public), "seq": a.item.seq, "sig": a.item.signature, "v": a.item.value}
}

func (a *attendee) reportPosted() {
	if a.Posted != nil {
		a.Posted()
		a.Posted = nil
	}
}
