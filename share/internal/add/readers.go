package add

import (
	"context"

	"github.com/p2pshare/p2pshare/share/report"
)

// NewReaderCheck is like NewEntryCheck, for a sealed pin that the people of the scope readers can open.
func (ad *Adder) NewReaderCheck(ctx context.Context, dir string, readers report.Scope) (func(local string, isDir bool) error, error) {
	a := &addJob{adder: ad, path: dir, isDir: true, isForPin: true, options: Options{Scope: readers}, progress: report.NewMeter(nil, report.PhaseHashing)}
	return a.newEntryCheck(ctx)
}
