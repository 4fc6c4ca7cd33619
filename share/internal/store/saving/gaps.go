package saving

import (
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// SelectGaps returns the gaps that may concern the files that Survey selects with the same part and includes.
func SelectGaps(list []report.PinGap, part names.Path, includes []string) (selected []report.PinGap, _ error) {
	include, err := parseIncludes(includes)
	if err != nil {
		return nil, err
	}

	for _, g := range list {
		if include.mayWantGap(g, part) {
			selected = append(selected, g)
		}
	}
	return selected, nil
}

func (in includePatterns) mayWantGap(g report.PinGap, part names.Path) bool {
	if g.Path == "" && g.Kind == report.GapMissing { // no path can name an entry whose name can't be stored
		return part == "" && (len(in) == 0 || len(in[anyPath]) > 0)
	}

	local, isInside := string(g.Path), g.Path != ""
	if part != "" {
		local, isInside = strings.CutPrefix(local, string(part)+"/")
	}
	if !isInside {
		return g.Concerns(part)
	}
	return in.matchPath(names.Path(local), !g.IsFile) || (!g.IsFile && in.mayMatchBelow(local))
}

func (in includePatterns) mayMatchBelow(dir string) bool {
	for _, patterns := range in {
		for _, p := range patterns {
			if p.MayMatchBelow(dir) {
				return true
			}
		}
	}
	return false
}
