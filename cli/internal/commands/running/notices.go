package running

import (
	"cmp"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/share"
)

// notice is something that is worth a notification.
type notice struct {
	id, text string
	waits    bool   // it needs an answer of the user
	view     string // the part of the web interface that a click opens
}

// listNotices returns the offers and folders that wait for the user, and the offers that have arrived.
func listNotices(library *share.Library, trust share.Trust, texts language.Texts) (all []notice) {
	for _, o := range library.Inbox() {
		if o.State == share.OfferWaiting || o.State == share.OfferDelivered {
			all = append(all, describeOffer(o, trust, texts))
		}
	}
	addFolder := func(key, view, dir, name string) {
		all = append(all, notice{id: key + dir, text: texts.Say(key, "{name}", shortenName(name)), waits: true, view: view})
	}
	for _, f := range library.Syncing() {
		if f.State == share.FollowAsking {
			addFolder("noticeFolderAsks", "synced", f.Dir, string(f.Name))
		} else if f.Copies > 0 {
			addFolder("noticeConflicts", "synced", f.Dir, string(f.Name))
		}
	}
	for _, f := range library.Following() {
		if f.State == share.FollowAsking {
			addFolder("noticeFolderAsks", "followed", f.Dir, string(f.Name))
		}
	}
	return all
}

// describeOffer leaves out the text of a message, because notifications also appear on locked screens.
func describeOffer(o share.Offer, trust share.Trust, texts language.Texts) notice {
	who := string(trust.Petname(o.From))
	if who == "" { // a stranger must not pass for a contact
		who = texts.Say("noticeStranger", "{name}", shortenName(cmp.Or(o.Alias, share.ShortPeer(o.From))))
	}
	n := notice{id: string(o.From) + o.ID + string(o.State), waits: o.State == share.OfferWaiting}
	key := "noticeOffer"
	what := texts.Say("noticeMessage")
	if len(o.Items) > 0 {
		what = nameItems(string(o.Items[0].Name), o.Count, texts)
	}
	if !n.waits && o.Tally.IsPartial() {
		what = texts.Say("noticePart", "{name}", what, "{n}", strconv.FormatInt(o.Tally.Files, 10), "{total}", strconv.FormatInt(o.Tally.Of, 10))
	}
	if !n.waits {
		key = "noticeArrived"
	}
	n.text = texts.Say(key, "{who}", who, "{what}", what)
	return n
}

// describeBrowserUploads returns the last files that browsers have sent through links.
func describeBrowserUploads(served []*links.ServingLink, texts language.Texts) (all []notice) {
	for _, link := range served {
		for _, file := range link.Files {
			all = append(all, notice{id: file.Path, text: texts.Say("noticeArrived", "{who}", file.From, "{what}", shortenName(filepath.Base(file.Path)))})
		}
	}
	return all
}

func describeFailingRepeats(paths []string, texts language.Texts) (all []notice) {
	for _, path := range paths {
		text := texts.Say("noticeRepeatFails", "{name}", shortenName(filepath.Base(path)))
		all = append(all, notice{id: "repeat" + path, text: text, waits: true, view: "groups"})
	}
	return all
}

func nameItems(first string, count int, texts language.Texts) string {
	if count <= 1 {
		return shortenName(first)
	}
	return texts.Say("noticeItems", "{name}", shortenName(first), "{n}", strconv.Itoa(count-1))
}

// shortenName makes one short, visible line of a name that a stranger may have chosen. It keeps the end with the file's type.
func shortenName(name string) string {
	const head, tail = 40, 20
	letters := []rune(share.Escape(strings.Join(strings.Fields(name), " ")))
	if len(letters) > head+tail {
		return string(letters[:head]) + "…" + string(letters[len(letters)-tail:])
	}
	return string(letters)
}

// After noticeBurst notifications in a row, there is only one in each noticeEvery.
const (
	noticeBurst = 4
	noticeEvery = time.Minute
)

// noticeFilter lets each notice pass once, and limits the number of notifications.
type noticeFilter struct {
	known  map[string]bool
	rested time.Time // from when on a whole burst is allowed again

	unseenSince map[string]time.Time // when the other notices have appeared
}

// markSeen makes the notices known that appeared while a page was visible, which was until seenUntil. It reports whether
// there are others.
func (f *noticeFilter) markSeen(all []notice, seenUntil, now time.Time) (hasUnseen bool) {
	var seen []notice
	unseenSince := map[string]time.Time{}
	for _, n := range all {
		since := cmp.Or(f.unseenSince[n.id], now)
		if f.known[n.id] || since.Before(seenUntil) {
			seen = append(seen, n)
		} else {
			unseenSince[n.id] = since
		}
	}
	f.markKnown(seen)
	f.unseenSince = unseenSince
	return len(unseenSince) > 0
}

// markKnown makes these notices the ones that do not pass.
func (f *noticeFilter) markKnown(notices []notice) {
	f.known = map[string]bool{}
	for _, n := range notices {
		f.known[n.id] = true
	}
}

// pickNews returns the notices for the next notification, or how long they have to wait.
func (f *noticeFilter) pickNews(all []notice, now time.Time) (news []notice, wait time.Duration) {
	for _, n := range all {
		if !f.known[n.id] {
			news = append(news, n)
		}
	}
	if len(news) > 0 {
		debt := max(f.rested.Sub(now), 0)
		if wait := debt - (noticeBurst-1)*noticeEvery; wait > 0 {
			return nil, wait
		}
		f.rested = now.Add(debt + noticeEvery)
	}
	f.markKnown(all)
	return news, 0
}
