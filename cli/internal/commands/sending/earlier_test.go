package sending

import (
	"strings"
	"testing"
)

func TestEarlierVersionsGetOnlyFlagsThatTheyKnow(t *testing.T) {
	got := strings.Join(omitMainline(strings.Fields("--internet --mainline-nodes a:1 --bootstrap b:2")), " ")
	if want := "--ipfs --bootstrap b:2"; got != want {
		t.Errorf("flags %q, want %q", got, want)
	}
}
