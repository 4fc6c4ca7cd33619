package console

import (
	"strings"
	"testing"
)

func TestReadLinesNeverReturnsAPartOfALine(t *testing.T) {
	long := strings.Repeat("x", AnswerMax) + "i"
	lines := ReadLines(strings.NewReader("p2pshare service install\n" + long + "\n i\r\n"))
	for _, want := range []string{"p2pshare service install", "", "i"} {
		if got := <-lines; got != want {
			t.Errorf("line = %q, want %q", got, want)
		}
	}
}

func TestOnlyAWholeYesIsConsent(t *testing.T) {
	for answer, want := range map[string]bool{"y": true, "Yes": true, "": false, "yesterday": false, "y n": false} {
		if got := IsYes(answer); got != want {
			t.Errorf("IsYes(%q) = %v, want %v", answer, got, want)
		}
	}
}
