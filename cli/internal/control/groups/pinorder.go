package groups

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// A group lists its pins by content ID, and people look for names. A group may have millions, so the sorting has limits.
const (
	sortedLinesMax = 10_000 // GET /pins sorts and sends its lines whenever it has this many
	shownAmongMax  = 2000   // number of pins among which the event "pins" chooses, up to once a second
)

// sortKey orders pins by the names that the user sees, and ignores case.
func (o pinListing) sortKey(name string) string {
	if plain := o.sealed[share.Name(name)]; plain != nil {
		name = string(plain.Name)
	}
	return strings.ToLower(name)
}

func (o pinListing) compareNames(a, b string) int { return cmp.Compare(o.sortKey(a), o.sortKey(b)) }

func (o pinListing) sortLines(lines []PinLine) {
	slices.SortStableFunc(lines, func(a, b PinLine) int { return o.compareNames(a.Name, b.Name) })
}

// pickShownPins returns the pinsShown pins whose names come first.
func (o pinListing) pickShownPins(pins []coord.Pin) []coord.Pin {
	firstName := func(p coord.Pin) string {
		if len(p.Names) == 0 {
			return ""
		}
		return slices.MinFunc(p.Names, o.compareNames)
	}
	pins = slices.SortedStableFunc(slices.Values(pins), func(a, b coord.Pin) int { return o.compareNames(firstName(a), firstName(b)) })
	return pins[:min(len(pins), pinsShown)]
}

// readPinsToShow joins the first pages of a group's pins. A follower reads only one, because it has to ask a member.
func readPinsToShow(ctx context.Context, g coord.Known, cl *coord.Client) (all coord.PinPage, _ error) {
	for page, err := range cl.PinPages(ctx, coord.ReadOptions{Stale: true}) {
		if err != nil {
			return all, err
		}
		page.Pins = append(all.Pins, page.Pins...)
		all = page
		if g.Follows || len(all.Pins) >= shownAmongMax {
			break
		}
	}
	return all, nil
}
