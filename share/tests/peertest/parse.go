package peertest

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/names"
)

// ParseCode is names.ParseCode for a text that must be valid.
func ParseCode(t *testing.T, text string) names.Code {
	t.Helper()
	code, err := names.ParseCode(text)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// ParseQuery is names.ParseQuery for a text that must be valid.
func ParseQuery(t testing.TB, text string) names.Query {
	t.Helper()
	q, err := names.ParseQuery(text)
	if err != nil {
		t.Fatal(err)
	}
	return q
}
