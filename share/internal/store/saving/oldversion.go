package saving

import (
	"context"
	"io"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
)

// newAssembly returns the assembly of the wanted file from its old version, or false if there is no old version. Call it
// after openCandidateFiles.
func (s *localGroups) newAssembly(o *content.Outboard) (recipe.Assembly, bool) {
	if s.old == nil {
		return recipe.Assembly{}, false
	}
	v := s.target
	return recipe.Assembly{Sources: v.Job.Sources, Budget: &v.Job.searchBudget, Meter: v.Meter, ID: v.ID, Outboard: o,
		Old: io.NewSectionReader(s.old, 0, s.oldSize)}, true
}

// assembleLastGroup builds the last chunk group from the old version, or returns nil. It keeps the group for Assemble.
func (s *localGroups) assembleLastGroup(ctx context.Context, from fetch.Source, o *content.Outboard) []byte {
	a, ok := s.newAssembly(o)
	if !ok {
		return nil
	}
	last := a.LastGroup(ctx, from)
	if last == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = last
	return last.Data
}

// Assemble implements fetch.Assembler.
func (p *partialFile) Assemble(ctx context.Context, prover fetch.Source, o *content.Outboard, have *bitfield.Bitfield) error {
	s := p.local
	if s == nil {
		return nil
	}
	save := func(g recipe.Group) error {
		if err := p.Write(g.Index, g.Data); err != nil {
			return err
		}
		if reused := int64(len(g.Data)) - g.Received; reused > 0 {
			s.target.Job.countCopied(reused)
		}
		if g.Received > 0 {
			s.target.Job.Sources.CountReceived(g.From, g.Received)
		}
		p.meter.Add(int64(len(g.Data))) // reused bytes count for the rate, because the remaining time depends on them too
		return nil
	}
	if s.last != nil && have.Set(s.last.Index) {
		if err := save(*s.last); err != nil {
			return err
		}
	}
	a, ok := s.newAssembly(o)
	if !ok || have.Count() == have.Len() {
		return nil
	}
	return a.Run(ctx, prover, recipe.Progress{Have: have, Last: s.last, Copied: s.copiedFromOld}, save)
}
