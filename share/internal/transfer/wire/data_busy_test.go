package wire

import (
	"testing"
	"time"
)

func TestBusyAfterReadsWhatBusyTextSays(t *testing.T) {
	for text, want := range map[string]time.Duration{
		BusyText(4 * time.Second):          4 * time.Second,
		"busy: ask again in 0 s":           0,
		"busy: ask again in 3000 s":        busyMax,
		"busy: ask again in -3 s":          0,
		"busy: ask again in 99999999 s":    0,
		"busy: ask again in a few seconds": 0,
		"busy":                             0,
		"":                                 0,
	} {
		if got := BusyAfter(text); got != want {
			t.Errorf("BusyAfter(%q) = %s, want %s", text, got, want)
		}
	}
}
