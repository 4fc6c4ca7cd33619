package add

import (
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

func TestAdditionWarnsOfTheOptionsThatItDrops(t *testing.T) {
	how := addition{options: Options{Exclude: []string{"*.log"}}}
	how.previous.Term.Until = time.Now().Add(time.Hour)
	how.previous.Watch = &catalog.WatchRecord{HowAdded: catalog.HowAdded{Exclude: []string{"*.log", "*.key"}}}

	var lines []string
	how.warnOptionsDropped(newTestWarner(&lines))

	want := []string{`"*.key" is no longer excluded`, "it no longer expires", "it is no longer watched for changes"}
	if !slices.Equal(lines, want) {
		t.Errorf("warnings = %q, want %q", lines, want)
	}
}
