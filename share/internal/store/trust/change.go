package trust

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// TrustPeer implements Library.TrustPeer of package share.
func (b *Book) TrustPeer(p peer.ID, name names.Petname) (report.Friend, error) {
	if _, err := names.ParsePetname(string(name)); err != nil {
		return report.Friend{}, err
	}
	f := report.Friend{Peer: p, Name: name, Since: nowInSeconds()}
	said, err := b.View()
	if err != nil {
		return f, err
	}
	if other, ok := said.Friend(name); ok && other.Peer != p {
		return f, report.Errorf("%w: %q is %s", report.ErrPetnameTaken, names.Escape(string(name)), other.Peer)
	}

	isOldPetname := matchFriend(p)
	isOldMeaning := matchDevice(string(name))
	_, err = b.editAndSaveEntries(func(e any) bool { return isOldPetname(e) || isOldMeaning(e) }, f)
	return f, err
}

// Untrust removes a publisher's petname, or returns ErrNotInBook.
func (b *Book) Untrust(p peer.ID) error {
	return b.removeEntries(matchFriend(p), report.Sentencef("%s is not a contact", p))
}

// Choose records the publisher to use for a name if the user does not say which one. It replaces an earlier
// choice.
func (b *Book) Choose(c report.Choice) error {
	_, err := b.editAndSaveEntries(matchChoice(c.Name), c)
	return err
}

// Forget removes the choice for a name, or returns ErrNotInBook.
func (b *Book) Forget(n names.Name) error {
	return b.removeEntries(matchChoice(n), report.Sentencef("there is no choice for %q", names.Escape(string(n))))
}

// ForgetChoices removes those of the choices that have not changed since the caller has read them.
func (b *Book) ForgetChoices(choices map[report.Choice]bool) error {
	_, err := b.editAndSaveEntries(func(entry any) bool {
		c, ok := entry.(report.Choice)
		return ok && choices[c]
	})
	return err
}

// Block blocks either the peer p or the content id. The other argument must be empty.
func (b *Book) Block(p peer.ID, id content.ID) error {
	_, err := b.editAndSaveEntries(matchBlock(p, id), report.Blocked{Peer: p, ID: id, Since: nowInSeconds()})
	return err
}

// Unblock removes a block, or returns ErrNotInBook.
func (b *Book) Unblock(p peer.ID, id content.ID) error {
	var what any = id
	if p != "" {
		what = p
	}
	return b.removeEntries(matchBlock(p, id), report.Sentencef("%s is not blocked", what))
}

func matchFriend(p peer.ID) func(any) bool {
	return func(e any) bool { f, ok := e.(report.Friend); return ok && f.Peer == p }
}

func matchChoice(n names.Name) func(any) bool {
	lookup := n.Lookup()
	return func(e any) bool { c, ok := e.(report.Choice); return ok && c.Name.Lookup() == lookup }
}

// matchBlock returns a filter for the entry that blocks a certain peer or content.
func matchBlock(p peer.ID, id content.ID) func(any) bool {
	return func(e any) bool { b, ok := e.(report.Blocked); return ok && b.Peer == p && b.ID == id }
}

func nowInSeconds() time.Time { return time.Now().UTC().Truncate(time.Second) }

func (b *Book) removeEntries(which func(any) bool, notFound report.Sentence) error {
	dropped, err := b.editAndSaveEntries(which)
	if err == nil && dropped == 0 {
		err = report.Errorf("%s: %w", notFound, report.ErrNotInBook)
	}
	return err
}

// editAndSaveEntries removes the entries that the filter drop selects, appends the entries in add, and writes the book.
// The entries in add are of one kind. After a crash, the file has either the old or the new entries.
func (b *Book) editAndSaveEntries(drop func(entry any) bool, add ...any) (dropped int, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.reloadIfChanged(); err != nil {
		return 0, err
	}
	if b.fault != nil && b.fault.line == 0 {
		return 0, fmt.Errorf("%s, %w: %w", names.Escape(b.filePath()), b.fault, report.ErrBadBook)
	}
	for _, e := range add { // refuse an entry that can't be parsed, because it would be lost when the book is read again
		if again, err := parseBookEntry(formatEntry(e)); err != nil || again != e {
			return 0, fmt.Errorf("%w: it needs a valid device ID, name or content ID", names.ErrBadWhat)
		}
	}
	lines := slices.Clone(b.lines)
	if len(lines) == 0 {
		for text := range strings.Lines(bookHead) {
			lines = append(lines, bookLine{text: strings.TrimSuffix(text, "\n")})
		}
	}
	entries := 0 // of the kind that is added
	lines = slices.DeleteFunc(lines, func(l bookLine) bool {
		if l.entry != nil && drop(l.entry) {
			dropped++
			return true
		}
		if len(add) > 0 && reflect.TypeOf(l.entry) == reflect.TypeOf(add[0]) {
			entries++
		}
		return false
	})
	if dropped == 0 && len(add) == 0 {
		return 0, nil
	}
	if entries+len(add) > bookEntriesMax {
		return 0, fmt.Errorf("%w: it has %d entries of this kind", report.ErrBookFull, entries)
	}
	for _, e := range add {
		lines = append(lines, bookLine{text: formatEntry(e), entry: e})
	}
	info, err := writeBook(b.filePath(), lines)
	if err != nil {
		return 0, fmt.Errorf("write trust.txt: %w", err)
	}
	b.replaceEntries(lines, info)
	return dropped, nil
}

const blockLookEvery = time.Second

// UntilBlocked calls download. If the user blocks the content id during the call, UntilBlocked cancels the
// context of download and returns ErrBlocked.
func (b *Book) UntilBlocked(ctx context.Context, id content.ID, download func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		for tick := time.Tick(blockLookEvery); chans.Await(ctx, tick) == nil; {
			if b.Blocked("", id) {
				cancel(report.Errorf("%s: %w", id, report.ErrBlocked))
			}
		}
	})
	err := download(ctx)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, report.ErrBlocked) {
		err = cause
	}
	cancel(nil)
	looking.Wait()
	return err
}
