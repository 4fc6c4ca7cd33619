package sealing

import (
	"context"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/names"
)

// packFacts is what decides whether a new version may have a pack.
type packFacts struct {
	packs.Pack
	packs.Usage
	IsSpoilt bool // the staged file is damaged, or making it has failed

	IsNewVersion  bool // the files have changed
	IsUnpublished bool // the pack was made for this version
	Members       Members
}

type packFate int

const (
	keepPack    packFate = iota
	askMembers           // keep it if a member has it
	abandonPack          // seal its parts again
)

func judgePack(f packFacts) packFate {
	wasDelivered := !f.IsStaged && f.Making == nil
	isHere := (f.IsStaged || f.CanBeMade(f.Usage)) && !f.IsSpoilt

	switch {
	case f.Live == 0:
		return abandonPack
	case isHere:
		return keepPack
	case f.IsUnpublished:
		return abandonPack
	case f.IsNewVersion && f.Live < f.Size/2 && (!f.IsInFirst || f.Members.lacksFirst()):
		return abandonPack
	case wasDelivered && !f.Members.AnyNeeds: // its holders are offline, and probably have it
		return keepPack
	}
	return askMembers
}

func (m Members) lacksFirst() bool { return m.IsFirstDeleted != nil && m.IsFirstDeleted() }

// abandonPacks takes the packs out of the version that the members could not get, or that are mostly dead.
func (r *run) abandonPacks(ctx context.Context, isNewVersion bool) {
	v := r.version
	ledger := &v.record.Ledger
	served := v.stages.find(v.dir)

	doubted := map[content.ID]int{}
	var questions []names.Entry
	for i, usage := range ledger.MeasureUsage() {
		p := ledger.Packs[i]
		if p.ID.IsZero() || r.isJudged[i] { // the open pack will be staged
			continue
		}

		f := packFacts{Pack: p, Usage: usage, IsSpoilt: r.damaged[p.ID] || served.isSpoilt(p.ID), IsNewVersion: isNewVersion, Members: r.members}
		f.IsUnpublished = i >= r.earlierPacks
		switch judgePack(f) {
		case abandonPack:
			r.writer.Abandon(i)
		case askMembers:
			doubted[p.ID] = i
			questions = append(questions, p.Entry())
		case keepPack:
			if f.IsSpoilt || (p.Making != nil && !p.CanBeMade(usage)) {
				r.markDelivered(i)
			}
		}
	}

	for _, lacking := range v.stages.findLacking(ctx, r.members, questions) {
		r.writer.Abandon(doubted[lacking.ID])
	}
	for _, i := range doubted {
		r.markDelivered(i)
	}
}

// markDelivered records that this device can't supply a pack, and does not judge it again.
func (r *run) markDelivered(pack int) {
	p := &r.version.record.Ledger.Packs[pack]
	p.IsStaged = false
	p.Making = nil
	r.isJudged[pack] = true
}
