package report

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
)

// The members that store a content are chosen by the beginning of its ID. A new version of a name is placed by the key of
// the version before it instead, so that both share their files on the same disks. Like the modes and times, that key is an
// entry of Source.Addrs. It is always the last one:
//
//	beside 3258941c07be11aa

const (
	placementPrefix   = "beside "
	placementKeyBytes = 8
	placementEntryLen = len(placementPrefix) + 2*placementKeyBytes

	sourceEntriesMax = 8
)

// CutPlacementKey reads the entry with which a text ends.
func CutPlacementKey(text string) (key content.ID, found bool) {
	digits, found := strings.CutPrefix(text[max(0, len(text)-placementEntryLen):], placementPrefix)
	if !found {
		return key, false
	}
	n, err := hex.Decode(key[:], []byte(digits))
	return key, err == nil && n == placementKeyBytes
}

// PlacementKey returns the ID by which the content is placed, unless that is its own. Only its beginning is set. s may be nil.
func (s *Source) PlacementKey() (key content.ID, found bool) {
	entries := s.listEntries()
	if len(entries) == 0 {
		return key, false
	}
	return CutPlacementKey(entries[len(entries)-1])
}

// WithPlacementKey returns a source that places its content like the content key.
func (s Source) WithPlacementKey(key content.ID) *Source {
	s.Addrs = slices.DeleteFunc(slices.Clone(s.Addrs), isPlacementEntry)
	if len(s.Addrs) >= sourceEntriesMax {
		s.Addrs = slices.Delete(s.Addrs, addrsBesidesMax-1, addrsBesidesMax) // an address, because they come first
	}
	s.Addrs = append(s.Addrs, placementPrefix+hex.EncodeToString(key[:placementKeyBytes]))
	return &s
}

func isPlacementEntry(entry string) bool { return strings.HasPrefix(entry, placementPrefix) }
