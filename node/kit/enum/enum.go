// Package enum converts the values of enumerations to text and back.
package enum

import (
	"fmt"
	"strings"
)

// Words has the text of each value of an enumeration. The value 0 means that none is set.
type Words[T ~uint8] []string

// IsKnown reports whether v is set, and has a text.
func (w Words[T]) IsKnown(v T) bool { return v > 0 && int(v) < len(w) }

func (w Words[T]) Name(v T) string {
	if v > 0 && !w.IsKnown(v) {
		return fmt.Sprintf("unknown(%d)", v)
	}
	return w[v]
}

func (w Words[T]) Marshal(v T) ([]byte, error) {
	if v > 0 && !w.IsKnown(v) {
		return nil, fmt.Errorf("%d: want at most %d", v, len(w)-1)
	}
	return []byte(w[v]), nil
}

func (w Words[T]) Unmarshal(v *T, b []byte) error {
	for i, text := range w {
		if text == string(b) {
			*v = T(i)
			return nil
		}
	}
	return fmt.Errorf("%.80q: want one of %s", b, strings.Join(w[1:], ", "))
}
