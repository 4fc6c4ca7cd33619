package fetch

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// A progress report that blocks must delay only its own download, not other callers of the SourceSet.
func TestCrowdDoesNotWaitForReports(t *testing.T) {
	c := SourceSetOf(content.ID{})
	reports := make(chan struct{})
	read := make(chan struct{})
	joined := make(chan struct{})
	seen := make(chan struct{})
	go c.Meter.Exclusive(func() {
		close(reports)
		<-read
	})
	<-reports
	go func() {
		defer close(joined)
		c.addMirror(new(mirror))
	}()
	go func() {
		defer close(seen)
		for live, _, changed := c.Current(); len(live) == 0; live, _, changed = c.Current() {
			<-changed
		}
	}()
	select {
	case <-seen:
	case <-time.After(time.Minute):
		t.Error("adding a source keeps the set locked")
	}
	close(read)
	<-joined
	<-seen
}
