package follower

import (
	"reflect"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
)

// updateCache updates the cached answers, and writes them to disk. If only the age of an answer has changed, it
// rarely writes, so that the disk can sleep. So after a crash, an answer may seem up to cacheSaveWait older than it is, but
// never newer.
func (f *Follower) updateCache(changed bool, update func(*cachedAnswers)) {
	f.mu.Lock()
	update(&f.names)
	if !changed && time.Since(f.saved) < cacheSaveWait {
		f.mu.Unlock()
		return
	}
	f.saved = time.Now()
	names := f.names
	f.mu.Unlock()
	if err := f.writeFileIfFollowed(namesFileName, names); err != nil {
		f.set.config.Log.Warn("caching the answer of a followed group failed", "group", f.file.Name, "err", err)
	}
}

// CacheName caches the binding of a name, given its lookup form (see names.LookupForm). b is nil if the group
// does not have the name.
func (f *Follower) CacheName(lookup string, b *pinset.Binding, index uint64) {
	if (b != nil && !isPlausibleBinding(*b)) || len(lookup) > pinset.LookupBytesMax {
		return
	}
	f.mu.Lock()
	was, known := f.names.Names[lookup]
	f.mu.Unlock()
	if b == nil && !known {
		return // do not fill the cache with names that the group never had
	}
	changed := !known || (was.Binding == nil) != (b == nil) || (b != nil && *was.Binding != *b)
	f.updateCache(changed, func(k *cachedAnswers) {
		k.add(lookup, cachedName{Binding: b, Index: index, At: time.Now().UnixMilli()})
	})
}

// CachePins replaces the cached list of pins. index is the log index of the state from which the list was
// read.
func (f *Follower) CachePins(list PinList, index uint64) error {
	f.mu.Lock()
	f.pins = list.cached
	f.pins.Index = index
	f.pins.At = time.Now().UnixMilli()
	f.pinsSaved = time.Now()
	pins := f.pins
	f.mu.Unlock()
	return f.writeFileIfFollowed(pinsFileName, pins)
}

// ConfirmPins reports whether the cached list of pins is still current, given the log index of the group's
// present state. If so, the age of the list starts again at 0.
func (f *Follower) ConfirmPins(index uint64) (current bool, err error) {
	f.mu.Lock()
	if f.pins.At == 0 || f.pins.Index != index {
		f.mu.Unlock()
		return false, nil
	}
	old := time.Since(f.pinsSaved) >= cacheSaveWait
	if old {
		f.pinsSaved = time.Now()
	}
	f.pins.At = time.Now().UnixMilli()
	pins := f.pins
	f.mu.Unlock()
	if !old {
		return true, nil
	}
	return true, f.writeFileIfFollowed(pinsFileName, pins)
}

// saveAges writes the answers that have arrived in this run, with their present ages.
func (f *Follower) saveAges() {
	f.mu.Lock()
	hasAnswers := !f.saved.IsZero()
	hasPins := !f.pinsSaved.IsZero()
	pins := f.pins
	f.mu.Unlock()
	if hasAnswers {
		f.updateCache(true, func(*cachedAnswers) {})
	}
	if hasPins {
		f.writeFileIfFollowed(pinsFileName, pins) // after an error, the list only seems older
	}
}

// Resolve returns the cached binding of a name, given its lookup form (see names.LookupForm). Errors:
// ErrNotCached, wire.ErrNotFound.
func (f *Follower) Resolve(lookup string) (pinset.Binding, report.Freshness, error) {
	f.mu.Lock()
	names := f.names
	pins := f.pins
	f.mu.Unlock()
	b, index, at, err := resolveNameFromCache(names, pins, lookup)
	return b, cachedFreshness(index, at), err
}

// cachedFreshness returns the freshness of an answer, given the time of its arrival in Unix milliseconds. If
// this time is 0, the age is unknown, and the result has a negative age.
func cachedFreshness(index uint64, at int64) report.Freshness {
	age := time.Duration(-time.Millisecond)
	if at > 0 {
		age = max(0, time.Since(time.UnixMilli(at)))
	}
	return report.Freshness{Index: index, Stale: true, Age: age}
}

// Pins returns the cached list of pins. cut is true if the group's list is longer. ok is false if no list is
// cached.
func (f *Follower) Pins() (pins []report.Pin, fresh report.Freshness, cut, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pins.Pins, cachedFreshness(f.pins.Index, f.pins.At), f.pins.More, f.pins.At > 0
}

func (f *Follower) Status() (_ report.Status, _ report.Freshness, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.names.Status == nil {
		return report.Status{}, report.Freshness{}, false
	}
	return *f.names.Status, cachedFreshness(f.names.Status.Applied, f.names.At), true
}

func (f *Follower) Members() (_ []report.Member, _ report.Freshness, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.names.Status == nil || len(f.names.Members) == 0 {
		return nil, report.Freshness{}, false
	}
	return f.names.Members, cachedFreshness(f.names.Status.Applied, f.names.At), true
}

// CacheStatus caches a member's status, and updates the epoch.
func (f *Follower) CacheStatus(st report.Status) {
	if st.Group != f.file.ID || !isPlausibleStatus(st) {
		return
	}
	f.mu.Lock()
	was := f.names.Status
	f.mu.Unlock()
	changed := was == nil || was.Commit != st.Commit || was.Leader != st.Leader
	f.updateCache(changed, func(k *cachedAnswers) {
		k.Status = &st
		k.At = time.Now().UnixMilli()
	})
	f.updateMembersAndEpoch(nil, st.Epoch)
}

// CacheMembers caches the list of members. From now on, the method Targets returns these members.
func (f *Follower) CacheMembers(all []report.Member) {
	if len(all) == 0 || slices.ContainsFunc(all, func(m report.Member) bool { return !isPlausibleMember(m) }) {
		return
	}
	f.mu.Lock()
	changed := !reflect.DeepEqual(f.names.Members, all)
	f.mu.Unlock()
	f.updateCache(changed, func(k *cachedAnswers) { k.Members = all })
	f.updateMembersAndEpoch(all, 0)
}

// PinList collects pins for CachePins. It drops pins that exceed the limits of the cache.
type PinList struct {
	cached    cachedPins
	nameBytes int // total length of the names, at most cachedPinBytes
	full      bool
}

// Full reports whether the cache has no room for further pins.
func (l *PinList) Full() bool { return l.full }

func (l *PinList) Add(pin report.Pin) {
	size := 0
	for _, n := range pin.Names {
		size += len(n)
	}
	l.full = l.full || len(l.cached.Pins) == cachedPinsMax || l.nameBytes+size > cachedPinBytes
	if l.full || !isPlausiblePin(pin) {
		l.cached.More = true
		return
	}
	l.nameBytes += size
	pin.Source = nil
	l.cached.Pins = append(l.cached.Pins, pin)
}
