package human

import (
	"testing"
	"time"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

var fetching = api.NewProgress(share.Progress{Phase: share.PhaseFetching, Done: 512 << 20, Total: 1288490189,
	Rate: 580 << 20, ETA: 1300 * time.Millisecond, Sources: 3})

func TestProgressLines(t *testing.T) {
	tests := []struct {
		progress *api.Progress
		want     string
	}{
		{fetching, "fetching   41 %  512 MiB of 1.2 GiB  580 MiB/s  2 s left  3 peers"},
		{api.NewProgress(share.Progress{Phase: share.PhaseHashing, Done: 5, Total: 5}), "hashing  100 %  5 B of 5 B"},
		{api.NewProgress(share.Progress{Phase: share.PhaseHashing}), "hashing"},
		{api.NewProgress(share.Progress{Phase: share.PhaseLocal}), "looking here"},
		{api.NewProgress(share.Progress{Phase: share.PhaseDHT, Done: 2, Sources: 1}), "searching further away  2 devices asked  1 provider found"},
		{&api.Progress{Progress: share.Progress{Phase: share.PhaseWaiting, Done: 1, Total: 2, Rate: 5}, ETA: 1}, "waiting   50 %  1 B of 2 B"},
		{api.NewProgress(share.Progress{Phase: share.PhaseFetching, Done: 1, Total: 2, Files: 7}), "fetching   50 %  1 B of 2 B  7 files"},
	}
	for _, tt := range tests {
		if got := ProgressLine(tt.progress); got != tt.want {
			t.Errorf("ProgressLine(%+v) = %q, want %q", tt.progress, got, tt.want)
		}
	}
}

func TestBarFitsEveryWidth(t *testing.T) {
	searching := api.NewProgress(share.Progress{Phase: share.PhaseDialling, Done: 2, Sources: 1})
	for width := range 200 {
		for _, p := range []*api.Progress{fetching, searching} {
			if got := utf8.RuneCountInString(ProgressBar(p, width)); got > max(width-1, 0) {
				t.Errorf("ProgressBar at width %d has %d columns: %q", width, got, ProgressBar(p, width))
			}
		}
	}
	if got, want := ProgressBar(fetching, 120), ProgressLine(fetching)+"  [############------------------]"; got != want {
		t.Errorf("ProgressBar = %q, want %q", got, want)
	}
}
