package listing

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/gaps"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestGapsAreFoundAmongOtherAttributes(t *testing.T) {
	deep := strings.Repeat(strings.Repeat("d", 200)+"/", 20)
	written := []report.PinGap{
		{Path: "photos", Kind: report.GapCarried},
		{Path: `a "b"/ledger.db`, Kind: report.GapChanged, IsFile: true},
		{Path: "", Kind: report.GapMissing},
		{Path: names.Path(deep + strings.Repeat("f", 70)), Kind: report.GapMissing, IsFile: true},
	}
	lines := append(gaps.FormatLines(written), symlinks.FormatLines([]symlinks.Link{{Path: "link", Target: "photos"}})...)
	for i := range 3000 {
		lines = append(lines, disk.Attrs{Path: names.Path(fmt.Sprint(".a/", i))}, disk.Attrs{Path: names.Path(fmt.Sprint(".git/", i))})
	}
	slices.SortFunc(lines, func(a, b disk.Attrs) int { return cmp.Compare(a.Path, b.Path) })
	var text []byte
	for _, line := range lines {
		text = disk.AppendAttrs(text, line)
	}

	read, err := ReadGaps(io.NewSectionReader(bytes.NewReader(text), 0, int64(len(text))))

	written[3] = report.PinGap{Path: names.Path(strings.TrimSuffix(deep, "/")), Kind: report.GapMissing}
	if err != nil || !slices.Equal(read, written) {
		t.Errorf("read %v, %v", read, err)
	}
}
