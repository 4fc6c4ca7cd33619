package report

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

func TestTrailBlamesNoPeerForARequestThatWasNoLongerNeeded(t *testing.T) {
	for err, want := range map[error]string{
		fmt.Errorf("open a stream: %w", context.Canceled): "",
		errors.New("stream reset"):                        "stream reset",
	} {
		trail := NewTrail()
		trail.Peer("ann", func(e *Tried) { e.Via = "lan" })
		trail.Reached(nil, "ann", "", err)

		trail.Peer("ann", func(e *Tried) {
			if e.Error != want {
				t.Errorf("after %q, the peer has the error %q, want %q", err, e.Error, want)
			}
		})
	}
}
