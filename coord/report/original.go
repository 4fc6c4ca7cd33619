package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A member stops at a command with a field that it does not know, but it stores and ignores an address that it can't parse. So
// the modes and times of a pin are entries in Source.Addrs, one for each name:
//
//	original NAMEHASH 644 1767323045.678000000

const (
	originalPrefix = "original "
	// A source has at most eight entries. If a content has more names than originalsMax, the oldest lose theirs.
	originalsMax    = 5
	addrsBesidesMax = 3
)

func originalKey(name names.Name) string {
	digest := name.Digest()
	return fmt.Sprintf("%s%x ", originalPrefix, digest[:6])
}

// cutOriginal splits an entry of Source.Addrs. The key is empty for an address.
func cutOriginal(entry string) (key, text string) {
	rest, ok := strings.CutPrefix(entry, originalPrefix)
	if !ok {
		return "", ""
	}
	_, text, _ = strings.Cut(rest, " ")
	return strings.TrimSuffix(entry, text), text
}

func (s *Source) listEntries() []string {
	if s == nil {
		return nil
	}
	return s.Addrs
}

// OriginalOf returns the modes and times of what was pinned under a name. s may be nil.
func (s *Source) OriginalOf(name names.Name) names.Original {
	key := originalKey(name)
	for _, entry := range s.listEntries() {
		if text, ok := strings.CutPrefix(entry, key); ok {
			return names.ParseOriginal(text)
		}
	}
	return names.Original{}
}

// MayLackOriginals reports whether the source has as many modes and times as fit, so that older names may have lost theirs. s may be
// nil.
func (s *Source) MayLackOriginals() bool {
	count := 0
	for _, entry := range s.listEntries() {
		if strings.HasPrefix(entry, originalPrefix) {
			count++
		}
	}
	return count >= originalsMax
}

// AttrsIDs returns the lists of times and modes that the replica of a directory needs. s may be nil.
func (s *Source) AttrsIDs() (ids []content.ID) {
	for _, entry := range s.listEntries() {
		if key, text := cutOriginal(entry); key != "" {
			ids = append(ids, names.ParseOriginal(text).Attrs)
		}
	}
	return slices.DeleteFunc(ids, content.ID.IsZero)
}

// HasGaps reports whether the content has gaps under one of its names. s may be nil.
func (s *Source) HasGaps() bool {
	return slices.ContainsFunc(s.listEntries(), func(entry string) bool {
		_, text := cutOriginal(entry)
		return names.ParseOriginal(text).HasGaps
	})
}

// SizeWithLinks returns the size of a pin with this source, without the files that repeat behind symbolic links. s may be nil.
func (s *Source) SizeWithLinks(size int64) int64 {
	for _, entry := range s.listEntries() {
		if key, text := cutOriginal(entry); key != "" {
			return report.SizeWithLinks(size, names.ParseOriginal(text).LinkedSize)
		}
	}
	return size
}

// WithOriginal returns a source that also has o for a name, unless o is zero. It keeps the other entries of this kind from
// the earlier source of the same content, which may be nil. It also keeps that source's placement, so that no replica moves.
func (s Source) WithOriginal(name names.Name, o names.Original, earlier *Source) *Source {
	placementKey, isPlacedBeside := cmp.Or(earlier, &s).PlacementKey()
	s.Addrs = slices.DeleteFunc(slices.Clone(s.Addrs), isPlacementEntry)
	entries := slices.Concat(s.Addrs, earlier.listEntries())
	if text := o.String(); text != "" {
		entries = slices.Insert(entries, 0, originalKey(name)+text)
	}
	var keys, originals []string
	for _, entry := range entries {
		key, _ := cutOriginal(entry)
		if key != "" && len(keys) < originalsMax && !slices.Contains(keys, key) {
			keys = append(keys, key)
			originals = append(originals, entry)
		}
	}
	if len(originals) > 0 {
		addrs := slices.DeleteFunc(slices.Clone(s.Addrs), func(entry string) bool { return strings.HasPrefix(entry, originalPrefix) })
		s.Addrs = append(addrs[:min(len(addrs), addrsBesidesMax)], originals...)
	}
	if isPlacedBeside {
		return s.WithPlacementKey(placementKey)
	}
	return &s
}
