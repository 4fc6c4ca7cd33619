package names

import (
	"strings"
	"testing"
)

// Devices with different versions must show the same words. Python's hashlib.scrypt has computed these.
func TestDeviceWordsStayTheSame(t *testing.T) {
	p, err := ParsePeerID("12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(DeviceWords(p), " "), "pudding swamp business hurt"; got != want {
		t.Errorf("the words are %q, want %q", got, want)
	}
}
