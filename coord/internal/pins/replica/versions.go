package replica

import (
	"cmp"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The group's state has only the last 16 bindings of a name, and only the modes and times of the current one. So each member
// labels its replicas while they are pinned, and later knows its versions of a name from these labels.

// label records that a replica was pinned under a name.
type label struct {
	Lookup   string      `json:"lookup"`
	Name     string      `json:"name"`
	By       pinset.Peer `json:"by"`
	At       int64       `json:"at"`    // Unix milliseconds
	Index    uint64      `json:"index"` // log index of the binding
	Original string      `json:"original,omitempty"`

	// IsHearsay is true if the label comes from another member, and the group's state could not confirm it.
	IsHearsay bool `json:"is_hearsay,omitempty"`
	// IsFirst is true if the group's state has confirmed that the name had no other content before.
	IsFirst bool `json:"is_first,omitempty"`
}

// labelsMax limits the labels that one device gives a replica under one name. Each repeated pin adds one.
const labelsMax = 16

func newLabel(lookup string, b pinset.Binding, source *pinset.Source) label {
	return label{Lookup: lookup, Name: b.Name, By: b.By, At: b.At, Index: b.Index, Original: source.OriginalOf(share.Name(b.Name)).String()}
}

func (l label) describe(x share.Held) pinset.Binding {
	kind := pinset.KindFile
	if x.Kind == share.KindDir {
		kind = pinset.KindDir
	}
	return pinset.Binding{Name: l.Name, ID: x.ID, Kind: kind, Size: x.Size, By: l.By, At: l.At, Index: l.Index}
}

// addLabels returns the labels of pinned content, newest first.
func addLabels(earlier []label, state *pinset.State, pin pinset.Pin) []label {
	var added []label
	for lookup := range state.NamesOf(pin.ID) {
		history := state.History(lookup)
		for _, b := range listLastPins(history) {
			l := newLabel(lookup, b, pin.Source)
			l.IsFirst = HasOnlyHad(history, pin.ID)

			if i := slices.IndexFunc(earlier, func(old label) bool { return old.Index == l.Index && old.Lookup == lookup }); i >= 0 {
				l.Original = cmp.Or(earlier[i].Original, l.Original) // the pin has only those of its latest names and bindings
				l.IsFirst = l.IsFirst || earlier[i].IsFirst
			}
			added = append(added, l)
		}
	}
	return mergeLabels(added, earlier...)
}

// listLastPins returns the last binding of each device that has pinned the current content of a name. A member that was offline
// has seen only the latest.
func listLastPins(history []pinset.Binding) (list []pinset.Binding) {
	for _, b := range history {
		if b.ID != history[0].ID {
			break
		}
		if !slices.ContainsFunc(list, func(later pinset.Binding) bool { return later.By == b.By }) {
			list = append(list, b)
		}
	}
	return list
}

// labelSeries identifies the labels that count against labelsMax together.
type labelSeries struct {
	lookup string
	by     pinset.Peer // empty for hearsay, because a stolen member could invent any number of devices
}

func (l label) series() labelSeries {
	if l.IsHearsay {
		return labelSeries{lookup: l.Lookup}
	}
	return labelSeries{l.Lookup, l.By}
}

// mergeLabels returns a new list, newest first. If a series is too long, its oldest label stays, because it says since when the
// name has had the content.
func mergeLabels(preferred []label, others ...label) (merged []label) {
	all := sortLabels(slices.Concat(preferred, others))
	oldest := map[labelSeries]uint64{}
	for _, l := range all {
		oldest[l.series()] = l.Index
	}

	counts := map[labelSeries]int{}
	for _, l := range all {
		series := l.series()
		counts[series]++
		if counts[series] < labelsMax || l.Index == oldest[series] {
			merged = append(merged, l)
		}
	}
	return merged
}

// sortLabels puts the newest label first. Of several labels for one binding, it keeps the first.
func sortLabels(labels []label) []label {
	slices.SortStableFunc(labels, func(a, b label) int { return cmp.Compare(b.Index, a.Index) })
	return slices.CompactFunc(labels, func(a, b label) bool { return a.Index == b.Index })
}

// findLabels returns the labels of a replica. For one that an earlier version of the program has stored, it makes them from
// the history of its name.
func (lb *Labels) findLabels(state *pinset.State, id content.ID) (labels []label) {
	p, found := lb.copies.findPurpose(id, lb.group)
	if !found || len(p.note.Labels) > 0 {
		return p.note.Labels
	}

	_, name, _ := strings.Cut(p.Name, "/")
	lookup, err := share.LookupForm(name)
	if err != nil {
		return nil // it was pinned without a name
	}

	for _, b := range state.History(lookup) {
		if b.ID == id {
			labels = append(labels, newLabel(lookup, b, nil))
		}
	}
	if len(labels) == 0 { // its binding has left the history
		return []label{{Lookup: lookup, Name: name, At: p.Since.UnixMilli()}}
	}
	return labels
}

// findOriginal returns the modes and times with which a replica got this binding.
func (lb *Labels) findOriginal(state *pinset.State, b pinset.Binding) string {
	for _, l := range lb.findLabels(state, b.ID) {
		if l.Index == b.Index {
			return l.Original
		}
	}
	return ""
}

// versionsListedMax limits the versions in an answer.
const versionsListedMax = 200

// SelectPage returns the versions for one answer, from a list that has the newest first. before is wire.Request.Before, and next
// is wire.Answer.Before. A page that is too long lacks its middle, because the oldest versions are those that stay, and not all
// callers ask for the next page.
func SelectPage(list []report.Version, before uint64) (page []report.Version, next uint64) {
	page = slices.DeleteFunc(slices.Clone(list), func(v report.Version) bool { return before > 0 && v.Index >= before })
	if len(page) <= versionsListedMax {
		return page, 0
	}

	const half = versionsListedMax / 2
	next = page[half-1].Index
	return slices.Delete(page, half, len(page)-half), next
}

// findLabeled returns the replicas that a group has pinned under a name, even if they are now pinned under another one.
func (cs *Inventory) findLabeled(group record.GroupID, lookup string) (ids []content.ID) {
	hasLabel := func(p Purpose) bool {
		return p.Group == group && slices.ContainsFunc(p.note.Labels, func(l label) bool { return l.Lookup == lookup })
	}

	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, id := range cs.labeled[lookup] {
		if slices.ContainsFunc(cs.purposes[id], hasLabel) {
			ids = append(ids, id)
		}
	}
	return ids
}

// setPurposes replaces the purposes of a replica. The caller holds cs.mu.
func (cs *Inventory) setPurposes(id content.ID, purposes []Purpose) {
	for _, p := range cs.purposes[id] {
		for _, l := range p.note.Labels {
			cs.labeled[l.Lookup] = slices.DeleteFunc(cs.labeled[l.Lookup], func(other content.ID) bool { return other == id })
			if len(cs.labeled[l.Lookup]) == 0 {
				delete(cs.labeled, l.Lookup)
			}
		}
	}
	delete(cs.purposes, id)

	for _, p := range purposes {
		cs.purposes[id] = purposes
		for _, l := range p.note.Labels {
			if !slices.Contains(cs.labeled[l.Lookup], id) {
				cs.labeled[l.Lookup] = append(cs.labeled[l.Lookup], id)
			}
		}
	}
}

// listLabeledNames returns the lookup forms of all names under which a group has pinned a replica.
func (cs *Inventory) listLabeledNames(group record.GroupID) map[string]bool {
	lookups := map[string]bool{}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, purposes := range cs.purposes {
		for _, p := range purposes {
			if p.Group != group {
				continue
			}
			for _, l := range p.note.Labels {
				lookups[l.Lookup] = true
			}
			if len(p.note.Labels) == 0 { // see findLabels
				_, name, _ := strings.Cut(p.Name, "/")
				lookups[share.Name(name).Lookup()] = true
			}
		}
	}
	return lookups
}

// findVersionBefore returns the replica that was pinned last before another one, under the same name. It returns the zero ID if
// there is none.
func (cs *Inventory) findVersionBefore(id content.ID) (before content.ID) {
	purposes := cs.PurposesOf(id)
	if len(purposes) != 1 || len(purposes[0].note.Labels) == 0 { // two groups may disagree about the order
		return before
	}
	group := purposes[0].Group
	own := purposes[0].note.Labels[0]
	var latest uint64
	for _, other := range cs.findLabeled(group, own.Lookup) {
		p, _ := cs.findPurpose(other, group)
		if len(p.note.Labels) == 0 || !cs.Has(other) {
			continue
		}
		index := p.note.Labels[0].Index
		if latest < index && index < own.Index {
			before = other
			latest = index
		}
	}
	return before
}

// LastSource returns a source with the modes and times with which a replica was last pinned, or nil. So an undo can restore them.
func (lb *Labels) LastSource(id content.ID) (source *pinset.Source) {
	p, _ := lb.copies.findPurpose(id, lb.group)
	for _, l := range slices.Backward(p.note.Labels) {
		source = pinset.Source{Peer: l.By}.WithOriginal(share.Name(l.Name), report.Version{Original: l.Original}.ParseOriginal(), source)
	}
	return source
}
