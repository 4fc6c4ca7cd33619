package capacity

import (
	"testing"
	"testing/fstest"
)

func TestMemoryOfAContainerIsReadFromMeminfo(t *testing.T) {
	const host = 64 << 30
	for text, want := range map[string]int64{
		"MemTotal:         524288 kB\nMemFree:          400000 kB\n": 512 << 20,
		"MemTotal:      999999999 kB\n":                              host,
		"":                                                           host,
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte(text)}}
		if got := limitByMeminfo(root, host); got != want {
			t.Errorf("limitByMeminfo(%q) = %d, want %d", text, got, want)
		}
	}
}
