package lab

import (
	"slices"
	"strings"
	"testing"
)

// Event is one line of the output with --json.
type Event map[string]any

// Text returns a field that is a string, or "" if there is none.
func (e Event) Text(key string) string { s, _ := e[key].(string); return s }

// Number returns a field that is a number, or 0 if there is none.
func (e Event) Number(key string) int64 {
	f, _ := e[key].(float64)
	return int64(f)
}

// OfKind matches an event of one of these kinds.
func OfKind(kinds ...string) func(Event) bool {
	return func(e Event) bool { return slices.Contains(kinds, e.Text("event")) }
}

// HasMessage matches a note with all these parts.
func HasMessage(parts ...string) func(Event) bool {
	return func(e Event) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(e.Text("message"), part) })
	}
}

// KindsOf returns the kinds of the events, without progress and notes.
func KindsOf(events []Event) (kinds []string) {
	for _, e := range events {
		if kind := e.Text("event"); kind != "progress" && kind != "note" {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// CheckKinds fails the test unless the events have these kinds, as KindsOf lists them.
func CheckKinds(t *testing.T, who string, events []Event, want ...string) {
	t.Helper()
	if got := KindsOf(events); !slices.Equal(got, want) {
		t.Errorf("%s tells %v, want %v", who, got, want)
	}
}
