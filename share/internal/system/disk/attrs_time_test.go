package disk

import (
	"testing"
	"time"
)

// Who knows only times from 1970 to 2200 gets the nearest of them.
func TestTimesBeforeAndAfterTheirRange(t *testing.T) {
	for _, text := range []string{
		"1970-01-01T00:00:00Z", "1970-01-01T00:00:01Z", "1970-01-01T00:00:09Z", "1970-01-01T00:00:10Z", "2026-01-02T17:15:45.678Z", "2199-12-31T23:59:45Z",
		"1965-07-13T12:00:01Z", "1969-12-31T23:59:59Z", "1901-12-13T20:45:52Z", "1826-01-01T00:00:00Z",
		"2200-01-01T00:00:00Z", "2262-04-12T00:00:00Z", "2446-05-10T22:38:55Z",
	} {
		want, err := time.Parse(time.RFC3339Nano, text)
		if err != nil {
			t.Fatal(err)
		}
		a := Attrs{Path: "a", Mtime: mtimeForAttrs(want), Mode: 0o600}
		if got := a.Time(); !got.Equal(want) || !a.Fits() {
			t.Errorf("%s becomes %s (%d)", text, got.UTC(), a.Mtime)
		}
		nearest := want
		if want.Year() < 1970 {
			nearest = time.Unix(0, 0)
		} else if want.Year() >= 2200 {
			nearest = time.Unix(0, attrsMtimeMax)
		}
		if away := time.Unix(0, a.Mtime).Sub(nearest).Abs(); away > 10*time.Second {
			t.Errorf("%s is %s for who knows nothing of it", text, time.Unix(0, a.Mtime).UTC())
		}
	}
}
