package disk

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestPacerHoldsTheRate(t *testing.T) {
	p := NewPacer(10 << 20)
	start := time.Now()
	for range 9 {
		if err := p.Wait(t.Context(), content.GroupSize); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(start); took < 190*time.Millisecond {
		t.Errorf("2 MiB and a first piece at 10 MiB/s took %s", took)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := NewPacer(1).Wait(ctx, 1); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait = %v after its context's end", err)
	}
}
