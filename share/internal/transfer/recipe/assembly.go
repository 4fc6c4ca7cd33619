package recipe

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// Assembly builds chunk groups of a file from its old version, and downloads only the bytes that this version lacks. It
// leaves the groups for which that does not pay to the ordinary download.
type Assembly struct {
	Sources  *fetch.SourceSet
	Budget   *Budget
	Meter    *report.Meter // counts the bytes that are read to index the old version
	ID       content.ID
	Outboard *content.Outboard // of the new version, which has at least two groups
	Old      *io.SectionReader
}

// Group is a verified chunk group of the new version.
type Group struct {
	Index    int64
	Data     []byte
	Received int64        // number of bytes in Data that were downloaded; the others are from the old version
	From     fetch.Source // the source of these bytes

	shift int64 // of the first bytes that are from the old version
}

const (
	// savingMin is the number of bytes for which a request for a recipe is worth its round trip.
	savingMin = 16 << 10
	// batchMax is how many recipes are requested at a time. They stand for 16 MiB.
	batchMax = 64
	// strideMax is the largest distance in groups between two attempts in data that seems to be new.
	strideMax = 32
	// indexRatioMax is how many times larger than the missing data an old version may be, if all of it is indexed. Reading
	// and cutting are about so much faster than a slow line.
	indexRatioMax = 64
)

// LastGroup returns the last chunk group, which proves the size, or nil. It asks only the peer from, because the size in the
// outboard is the claim of that peer.
func (a Assembly) LastGroup(ctx context.Context, from fetch.Source) (last *Group) {
	index := a.Outboard.Groups() - 1
	have := bitfield.New(index + 1)
	s := a.newSearch(have, func(g Group) error {
		g.Data = slices.Clone(g.Data)
		last = &g
		return nil
	})
	defer s.releaseBuffers()
	s.onlyLast = true
	if s.copyGroup(index, s.endShift) || content.GroupLen(a.Outboard.Size(), index) < savingMin || s.isAppended() || !a.Sources.HasRecipes(from, a.ID) {
		return last
	}
	s.searchWithPeer(ctx, from.(*fetch.Remote), func(ctx context.Context) error { // after an error, the group is downloaded whole
		_, err := s.assembleGroups(ctx, []int64{index})
		return err
	})
	return last
}

// Progress is what a download has achieved before Assembly.Run.
type Progress struct {
	Have   *bitfield.Bitfield // the groups that are saved; Run adds to it
	Last   *Group             // the result of LastGroup, or nil
	Copied int64              // number of bytes that the old version had at the same offset
}

// Run calls save with each missing group that it can build, except the last group, which the caller has. save must not retain
// the data. The source first is asked first. Run only returns the errors of save and ctx.
func (a Assembly) Run(ctx context.Context, first fetch.Source, p Progress, save func(Group) error) error {
	if a.Old.Size()-p.Copied < savingMin {
		return nil
	}
	s := a.newSearch(p.Have, save)
	defer s.releaseBuffers()
	s.unused -= p.Copied
	a.Budget.earn(a.Outboard.Groups() / groupsPerUnit)
	if p.Last != nil {
		s.endShift = p.Last.shift
	}
	if s.endShift != 0 {
		s.copyRun(ctx, s.end, -1, s.endShift)
	}
	s.searchWithAnyPeer(ctx, first)
	return cmp.Or(s.saveErr, ctx.Err())
}

// search is the state of one call of Run or LastGroup.
type search struct {
	Assembly
	old      oldFile
	buf      []byte // the group that is being built
	save     func(Group) error
	saveErr  error              // the first error of save
	have     *bitfield.Bitfield // groups that are saved
	tried    *bitfield.Bitfield // groups for which no further recipe is requested
	end      int64              // index of the last group
	onlyLast bool               // the search belongs to LastGroup
	unused   int64              // size of the old version, minus the bytes that were taken from it

	// A shift is the offset of some data in the old version minus its offset in the new one.
	shift    int64 // the shift of the latest match
	endShift int64 // the probable shift at the end of the file

	exchange    *exchange // with the current peer
	falseGroups int       // number of groups that the current peer has spoiled
	foundSlow   bool      // see checkPace
}

func (a Assembly) newSearch(have *bitfield.Bitfield, save func(Group) error) *search {
	newBuffer := func() []byte { return disk.GroupBuffers.Get().(*[content.GroupSize]byte)[:] }
	return &search{
		Assembly: a, old: oldFile{SectionReader: a.Old, buf: newBuffer(), recent: map[int64][]chunk{}}, buf: newBuffer(), save: save,
		have: have, tried: bitfield.New(have.Len()), end: have.Len() - 1, unused: a.Old.Size(), endShift: a.Old.Size() - a.Outboard.Size(),
	}
}

func (s *search) releaseBuffers() {
	disk.GroupBuffers.Put((*[content.GroupSize]byte)(s.buf))
	disk.GroupBuffers.Put((*[content.GroupSize]byte)(s.old.buf))
}

// isAppended reports whether the last group probably has only new data, because the end of the old version is still in its place.
func (s *search) isAppended() bool {
	whole := s.Old.Size() / content.GroupSize
	return whole > 0 && s.Old.Size() <= s.end*content.GroupSize &&
		s.old.readFull(s.buf, (whole-1)*content.GroupSize) && s.Outboard.VerifyGroup(whole-1, s.buf) == nil
}

// searchAllGroups goes through the missing groups in batches. Where it finds nothing, it tries fewer and fewer of them.
func (s *search) searchAllGroups(ctx context.Context) error {
	for at, count, stride := int64(0), 1, int64(1); ctx.Err() == nil; {
		groups, next := s.pickGroups(at, count, stride)
		if len(groups) == 0 {
			return nil
		}
		before := s.unused
		unknown := slices.DeleteFunc(slices.Clone(groups), func(g int64) bool { return s.copyAtKnownShift(ctx, g) })
		assembled, err := s.assembleGroups(ctx, unknown)
		if err = cmp.Or(s.saveErr, err); err != nil {
			return err
		}
		switch found := s.unused < before; {
		case found && stride > 1: // return to the groups that were skipped
			at = max(0, groups[0]-stride)
			stride = 1
		case found:
			at = next
		case s.unused < savingMin:
			return nil
		default:
			at = next
			stride = min(2*stride, strideMax)
		}
		// Large batches save round trips, but may include groups that a shift would have found.
		if assembled == count || s.Budget.speed() == lineSlow {
			count = min(2*count, batchMax)
		} else {
			count = 1
		}
	}
	return ctx.Err()
}

// nextUntried returns the first group from i on that is missing and was not tried, or s.end.
func (s *search) nextUntried(i int64) int64 {
	return bitfield.Next(min(i, s.end), s.end, nil, s.have, s.tried)
}

// pickGroups returns up to count untried groups from at on, and where to continue. They are stride groups apart, but include
// both ends of each run of untried groups, because an edit begins and ends there.
func (s *search) pickGroups(at int64, count int, stride int64) (groups []int64, next int64) {
	for at = s.nextUntried(at); at < s.end && len(groups) < count; {
		groups = append(groups, at)
		limit := at + stride
		for at = s.nextUntried(at + 1); at < limit && at+1 < s.end && !s.have.Has(at+1) && !s.tried.Has(at+1); {
			at++
		}
	}
	return groups, at
}

// copyAtKnownShift tries to copy a group and its neighbors without a recipe. It reports whether the group is saved.
func (s *search) copyAtKnownShift(ctx context.Context, group int64) bool {
	for _, shift := range s.likelyShifts() {
		if shift != 0 && !s.have.Has(group) && s.copyGroup(group, shift) { // the caller of Run has tried the same offset
			s.copyAround(ctx, group, shift, shift)
		}
	}
	return s.have.Has(group)
}

func (s *search) likelyShifts() []int64 { return slices.Compact([]int64{s.shift, s.endShift}) }

// copyAround copies the groups before and after a group, as far as they have the given shifts.
func (s *search) copyAround(ctx context.Context, group, shiftBefore, shiftAfter int64) {
	s.shift = shiftAfter
	if shiftBefore != 0 && !s.onlyLast {
		s.copyRun(ctx, group, -1, shiftBefore)
	}
	if shiftAfter != 0 && !s.onlyLast {
		s.copyRun(ctx, group, 1, shiftAfter)
	}
}

// copyRun copies the missing groups next to the group from, in the direction 1 or -1, until one is not at this shift. It
// proceeds in growing steps and reads each step in ascending order, because disks read slowly backwards.
func (s *search) copyRun(ctx context.Context, from, direction, shift int64) {
	for step, more := int64(1), true; more && ctx.Err() == nil; from, step = from+direction*step, min(2*step, batchMax) {
		first := min(from+direction, from+direction*step)
		copied := false
		failed := false
		for g := max(0, first); g < min(first+step, s.end); g++ {
			if !s.have.Has(g) {
				ok := s.copyGroup(g, shift)
				copied = copied || ok
				failed = failed || !ok
			}
		}
		more = copied && !failed
	}
}

// copyGroup saves a group if the old version has all of it at this shift.
func (s *search) copyGroup(group, shift int64) bool {
	data := s.buf[:content.GroupLen(s.Outboard.Size(), group)]
	return s.old.readFull(data, group*content.GroupSize+shift) && s.saveIfValid(Group{Index: group, Data: data, shift: shift})
}

// saveIfValid verifies and saves a group. If saving fails, it sets s.saveErr.
func (s *search) saveIfValid(g Group) (saved bool) {
	if s.saveErr != nil || s.Outboard.VerifyGroup(g.Index, g.Data) != nil {
		return false
	}
	s.saveErr = s.save(g)
	if s.saveErr != nil {
		return false
	}
	s.have.Set(g.Index)
	if reused := int64(len(g.Data)) - g.Received; reused > 0 {
		s.unused -= reused
		s.Budget.earn(1)
	}
	return true
}

// assembleGroups builds groups with their recipes, and returns how many were worth it.
func (s *search) assembleGroups(ctx context.Context, groups []int64) (assembled int, err error) {
	var plans []*plan
	if len(groups) > 0 && s.afford(ctx, recipeUnits*int64(len(groups))) {
		plans, err = s.exchange.getRecipes(ctx, groups)
		if err != nil {
			return 0, err
		}
	}
	var useful []*plan
	for _, p := range plans {
		if s.have.Has(p.group) || ctx.Err() != nil {
			continue
		}
		worth := s.findChunks(ctx, p)
		if first, last, found := p.outerShifts(); found {
			s.copyAround(ctx, p.group, first, last)
		}
		if worth {
			useful = append(useful, p)
		}
	}
	useful = slices.DeleteFunc(useful, func(p *plan) bool { return s.have.Has(p.group) })
	if err := s.exchange.getRanges(ctx, useful, s.assembleGroup); err != nil {
		return 0, err
	}
	for _, g := range groups {
		s.tried.Set(g)
	}
	return len(useful), nil
}

// findChunks looks for the chunks of p in the old version, in the cheapest places first. It reports whether enough were found.
func (s *search) findChunks(ctx context.Context, p *plan) (enough bool) {
	for _, shift := range slices.Compact(append(s.likelyShifts(), 0)) {
		s.old.matchAtShift(p, shift)
	}
	s.old.matchInIndex(p)
	for _, g := range s.old.groupsNear(p, s.likelyShifts()) {
		if _, cut := s.old.recent[g]; p.missing > savingMin && (cut || s.afford(ctx, 1)) {
			s.old.matchInGroup(p, g)
		}
	}
	groupLen := content.GroupLen(s.Outboard.Size(), p.group)
	if p.missing > groupLen/2 && s.mayIndexAll() && s.afford(ctx, s.old.groups()) {
		s.old.indexAll(ctx, s.Meter.Checked)
		s.old.matchInIndex(p)
	}

	// Each download of a swarm gets its ranges from the source, which sends a whole group only once.
	isCheaperForSource := p.missing*s.Sources.CountCrowd() < groupLen
	return isCheaperForSource && s.old.isWorthAssembling(p, groupLen)
}

// mayIndexAll reports whether an index of the whole old version can save more time than it takes on a slow line.
func (s *search) mayIndexAll() bool {
	missing := (s.have.Len() - s.have.Count()) * content.GroupSize
	return s.old.index == nil && !s.onlyLast && s.unused >= content.GroupSize && s.Old.Size()/indexRatioMax <= min(missing, s.unused)
}

// afford reports whether the budget allows work of this cost. It may download some groups to measure the line.
func (s *search) afford(ctx context.Context, units int64) bool {
	if s.Budget.spend(units) {
		return true
	}
	if s.onlyLast { // nothing may be saved before the size is proved
		return s.Budget.speed() == lineUnknown
	}
	s.Budget.measureLine(func() bool { return s.downloadOneGroup(ctx) }, s.Sources.FetchedBytes)
	return s.Budget.speed() == lineSlow
}

// downloadOneGroup downloads the first missing group whole. The search has probably failed for it.
func (s *search) downloadOneGroup(ctx context.Context) (saved bool) {
	span := content.Span{First: s.have.NextClear(0), Count: 1}
	peer := s.exchange.peer
	if span.First < s.end {
		peer.Span(ctx, s.ID, s.Outboard.Size(), span, func(index int64, data []byte) error { // the ordinary download handles errors
			saved = s.saveIfValid(Group{Index: index, Data: data, Received: int64(len(data)), From: peer})
			return nil
		})
	}
	return saved
}

// assembleGroup joins the chunks of the old version with the downloaded ones, and saves the result if it is valid.
func (s *search) assembleGroup(p *plan, downloaded []byte) error {
	data := s.buf[:0]
	for _, part := range p.parts {
		next := s.buf[len(data):][:part.length()]
		if !part.found {
			downloaded = downloaded[copy(next, downloaded):]
		} else if !s.old.readPart(part, part.shift, next) {
			return nil // the old version has changed, which is not the fault of the peer
		}
		data = s.buf[:len(data)+len(next)]
	}
	first, _, _ := p.outerShifts()
	if s.saveIfValid(Group{Index: p.group, Data: data, Received: int64(p.missing), From: s.exchange.peer, shift: first}) || s.saveErr != nil {
		return s.saveErr
	}
	s.Sources.ReportFalseRecipe(s.exchange.peer, s.ID, fmt.Sprintf("chunk group %d does not match", p.group))
	s.falseGroups++
	if s.falseGroups == falseGroupsMax {
		return errFalseRecipes
	}
	return nil
}
