package console

import (
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// ReportGaps names the gaps of a restored version, also with -q and --json. If a file is missing, it acts like ReportPartial.
func (c *Console) ReportGaps(d *api.Done, partialOK bool) {
	gaps := d.Gaps
	if gaps == nil {
		return
	}

	name := share.Escape(string(d.Name))
	if gaps.Carried.Count > 0 {
		c.PrintOnStderr("warning: %s: this version has older copies of what could not be read when it was pinned: %s", name, c.nameGaps(gaps.Carried))
	}
	if gaps.Changed.Count > 0 {
		c.PrintOnStderr("warning: %s: this version may have damaged copies of what changed while it was pinned: %s", name, c.nameGaps(gaps.Changed))
	}

	const unknown = "this version has gaps, but no reachable device has sent their list"
	switch {
	case gaps.Unknown && d.Kind == share.KindFile:
		c.PrintOnStderr("warning: %s: %s", name, unknown)
	case gaps.Unknown:
		c.reportShortfall(name+": "+unknown, "run the same command again when more members are online", partialOK)
	case gaps.Missing.Count > 0:
		lack := name + ": this version lacks what could not be read when it was pinned: " + c.nameGaps(gaps.Missing)
		c.reportShortfall(lack, "another version may have it, and --at selects one", partialOK)
	}
}

func (c *Console) nameGaps(l share.FileList) string {
	if c.IsBrief() {
		return human.GapNames(l, namesShown)
	}
	return human.GapNames(l, len(l.Names))
}
