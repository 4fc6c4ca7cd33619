package listing

import (
	"bytes"
	"crypto/sha256"
	"path"
	"slices"
	"sort"

	"github.com/p2pshare/p2pshare/share/names"
)

// PathSet is a set of the paths in a directory, in a form that can be stored: the sorted digests of the paths, one after
// the other. A file and a directory of the same path are different members. The zero value is the empty set.
type PathSet []byte

const pathDigestLen = 16

type pathDigest [pathDigestLen]byte

func digestPath(p string, isDir bool) pathDigest {
	if isDir {
		p += "/"
	}
	sum := sha256.Sum256([]byte(p))
	return pathDigest(sum[:])
}

func (s PathSet) Len() int { return len(s) / pathDigestLen }

func (s PathSet) Has(p names.Path, isDir bool) bool {
	wanted := digestPath(string(p), isDir)
	_, found := sort.Find(s.Len(), func(i int) int {
		return bytes.Compare(wanted[:], s[i*pathDigestLen:][:pathDigestLen])
	})
	return found
}

// PathCollector builds a PathSet. The zero value is ready for use.
type PathCollector struct {
	digests []pathDigest
	lastDir string
}

// Add adds an entry and the directories above it.
func (c *PathCollector) Add(p names.Path, isDir bool) {
	c.digests = append(c.digests, digestPath(string(p), isDir))
	dir := path.Dir(string(p))
	if dir == c.lastDir {
		return
	}
	for c.lastDir = dir; dir != "."; dir = path.Dir(dir) {
		c.digests = append(c.digests, digestPath(dir, true))
	}
}

func (c *PathCollector) Set() PathSet {
	slices.SortFunc(c.digests, func(a, b pathDigest) int { return bytes.Compare(a[:], b[:]) })
	c.digests = slices.Compact(c.digests)
	set := make(PathSet, 0, len(c.digests)*pathDigestLen)
	for _, digest := range c.digests {
		set = append(set, digest[:]...)
	}
	return set
}
