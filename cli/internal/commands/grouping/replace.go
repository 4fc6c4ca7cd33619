package grouping

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
)

// This file has the questions before a name gets a new version, and the notes afterwards.

var errNothingChanged = fault.Errorf(fault.Refused, "nothing was changed in the group")

// pinClient sends requests to the peer. It is a connect.Session, or a yieldingClient.
type pinClient interface {
	Pin(ctx context.Context, req groups.PinRequest, on func(api.Event)) (*groups.Pinned, error)
}

// pinOrAsk sends a request. In a terminal, it turns the daemon's objections into questions.
func pinOrAsk(ctx context.Context, con *console.Console, use pinClient, req groups.PinRequest, on func(api.Event)) (*groups.Pinned, error) {
	for {
		done, untold, err := requestPin(ctx, con, use, req, on)
		warnOfDisplaced(con, untold)

		e := fault.Of(err)
		var question string
		switch {
		case e == nil || !con.IsInteractive():
			return done, err
		case e.Kind == groups.KindEmpty && !req.AllowEmpty:
			question = "Pin the empty folder as the new version?"
			req.AllowEmpty = true
		case e.Code == fault.Refused && len(e.Candidates) == 1:
			offer := e.Candidates[0]
			question = fmt.Sprintf("Pin it from %s (%s)?", con.Devices().PeerWithID(offer.Publishers[0], ""), human.DescribeOffer(offer))
			req.What = share.What{Publisher: offer.Publishers[0], Name: offer.Name}.String()
			req.Literal = false
		default:
			return done, err
		}
		if !askAfterRefusal(ctx, con, e, question) {
			return nil, errNothingChanged
		}
	}
}

// requestPin sends a request once. If it fails, untold has the versions that it has displaced before.
func requestPin(ctx context.Context, con *console.Console, use pinClient, req groups.PinRequest, on func(api.Event)) (_ *groups.Pinned, untold report.RoomMade, _ error) {
	done, err := use.Pin(ctx, req, func(e api.Event) {
		if c, ok := e.(*groups.Copied); ok && c.RoomMade != nil && !con.JSON {
			untold = *c.RoomMade
		} else {
			on(e)
		}
	})

	if err != nil {
		return nil, untold, err
	}
	return done, report.RoomMade{}, nil
}

func askAfterRefusal(ctx context.Context, con *console.Console, refusal *fault.Error, question string) bool {
	con.PrintNote("%s", readMemberNames(con).wordSentence(refusal.Sentence()))
	agrees, _ := con.AskForConsent(ctx, question)
	return agrees
}

// noteReplacement prints what a new version changes, and what becomes of the earlier ones.
func noteReplacement(con *console.Console, d *groups.Pinned) {
	if d.Renewed {
		con.PrintNote("files changed before the members could copy them, so their new state is pinned")
	}
	if d.Changes != nil {
		con.PrintNote("this version %s", describeChanges(d))
	}
	noteKept(con, d)
	noteFormerReaders(con, d)
	warnOfDisplaced(con, report.RoomMade{Name: nameForUser(d), IsSealed: d.Sealed != nil || d.Earlier != nil, Displaced: d.Displaced})
	if d.Replaced.IsZero() {
		return
	}
	noteRetention(con, d)
	if !d.Expires.IsZero() {
		con.PrintWarning("when %s expires, its earlier versions go as well, also the first; to keep them, pin it again without --expire", share.Escape(nameForUser(d)))
	}
	for _, member := range d.Outdated {
		con.PrintNote("%s runs an older p2pshare, which may delete the previous version at once; update it to keep versions", readMemberNames(con).nameMember(member))
	}
	removesReader := d.Sealed != nil && len(d.Sealed.Removed) > 0 // the reader can still open the previous version
	isDisplaced := slices.ContainsFunc(d.Displaced, func(v report.Displaced) bool { return v.ID == d.Replaced })
	if !removesReader && !isDisplaced {
		con.PrintNote("while a member has the previous version, to go back: p2pshare pin %s --replace --group %s",
			fault.QuoteForShell(namePreviousVersion(d)), fault.QuoteForShell(d.Group))
	}
}

func nameForUser(d *groups.Pinned) string {
	switch {
	case d.Sealed != nil:
		return string(d.Sealed.Name)
	case d.Earlier != nil:
		return string(d.Earlier.Name)
	}
	return d.Name
}

func secondNameForUser(d *groups.Pinned, k groups.KeptVersion) string {
	if d.Sealed == nil && d.Earlier == nil {
		return k.Name
	}
	return string(sealed.PlainName(share.Name(k.Name), share.Name(nameForUser(d))))
}

func noteFormerReaders(con *console.Console, d *groups.Pinned) {
	if d.Earlier == nil {
		return
	}
	for _, p := range d.Earlier.FormerReaders {
		con.PrintWarning("%s is no longer a reader, but can open this version; later ones stay closed to that device", readMemberNames(con).nameMember(coord.Peer(p.String())))
	}
}

func describeChanges(d *groups.Pinned) string {
	var parts []string
	describe := func(verb string, files, bytes int64) {
		if files > 0 {
			parts = append(parts, fmt.Sprintf("%s %s (%s)", verb, human.Plural(int(files), "file"), human.Size(bytes)))
		}
	}
	c := d.Changes
	describe("adds", c.Added.Files, c.Added.Bytes)
	describe("changes", c.Changed.Files, c.Changed.Bytes)
	describe("removes", c.Removed.Files, c.Removed.Bytes)
	if len(parts) == 0 {
		return "adds, changes and removes no file"
	}
	return strings.Join(parts, ", ")
}

func noteKept(con *console.Console, d *groups.Pinned) {
	for _, k := range d.Kept {
		second := secondNameForUser(d, k)
		if k.Path != "" {
			con.PrintNote("%s was pinned from another path, %s, whose version stays pinned as %s until you unpin it",
				share.Escape(nameForUser(d)), share.Escape(k.Path), share.Escape(second))
			continue
		}
		if k.Device != "" {
			con.PrintNote("%s belonged to %s, whose version stays pinned as %s until that device or an admin unpins it, or the device leaves",
				share.Escape(nameForUser(d)), readMemberNames(con).nameMember(k.Device), share.Escape(second))
			continue
		}
		con.PrintWarning("most of %s was deleted or emptied, so the version before stays pinned as %s; to agree: p2pshare unpin %s --group %s",
			share.Escape(nameForUser(d)), share.Escape(second), fault.QuoteForShell(second), fault.QuoteForShell(d.Group))
	}
}

// namePreviousVersion returns what to type for the version that a pin has replaced. Its ID alone may have other names.
func namePreviousVersion(d *groups.Pinned) string {
	const digits = 32 // too many for a stranger to make a file that matches
	text := share.What{Name: share.Name(d.Name), Prefix: d.Replaced.Hex()[:digits]}.String()
	if read, err := share.ParseWhat(text); err != nil || string(read.Name) != d.Name {
		return d.Replaced.String()
	}
	return text
}
