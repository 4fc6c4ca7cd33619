package pinning

import (
	"bytes"
	"crypto/rand"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// originsMax allows for all versions that members keep of a nightly pin.
const originsMax = 100

// Origins says from which paths this device has pinned the versions of a name. The group never learns them.
type Origins struct {
	Salt     string   `json:"salt"`     // keeps members from guessing a path by its second name
	Versions []Origin `json:"versions"` // the newest first

	// Release 0.7.0 has not stored these fields.
	Name      share.Name `json:"name,omitempty"`       // in the group
	PlainName share.Name `json:"plain_name,omitempty"` // what the user calls a sealed pin; empty: it is readable
}

// Origin is the path of one version.
type Origin struct {
	ID   content.ID `json:"id"`
	Path []byte     `json:"path"` // not a string, because JSON would change one that is no UTF-8

	Target []byte `json:"target,omitempty"` // the last component of the real path, if a link gives it another one
	Rank   int    `json:"rank,omitempty"`   // of several names that a path has had, the latest has the highest rank
}

// listKeys returns the last components of both spellings, by which an origin can be found without looking at its disk.
func (v Origin) listKeys() []string {
	keys := []string{share.Name(filepath.Base(string(v.Path))).Lookup()}
	if len(v.Target) > 0 {
		keys = append(keys, share.Name(v.Target).Lookup())
	}
	return keys
}

// FindNewestFrom returns the last version from the same place as path.
func (o Origins) FindNewestFrom(path string) (_ Origin, found bool) {
	isOther := map[string]bool{}
	for _, v := range o.Versions {
		earlier := string(v.Path)
		if !isOther[earlier] && share.IsSamePlace(earlier, path) {
			return v, true
		}
		isOther[earlier] = true
	}
	return Origin{}, false
}

// Has reports whether v is the last record of its version.
func (o Origins) Has(v Origin) bool {
	i := slices.IndexFunc(o.Versions, func(other Origin) bool { return other.ID == v.ID })
	return i >= 0 && bytes.Equal(o.Versions[i].Path, v.Path) && o.Versions[i].Rank == v.Rank
}

// PathOf returns "" if this device has pinned the version from no path, or too long ago.
func (o Origins) PathOf(id content.ID) string {
	i := slices.IndexFunc(o.Versions, func(v Origin) bool { return v.ID == id })
	if i < 0 {
		return ""
	}
	return string(o.Versions[i].Path)
}

// LastPath returns the path from which this device has last pinned the name, or "".
func (o Origins) LastPath() string {
	if len(o.Versions) == 0 {
		return ""
	}
	return string(o.Versions[0].Path)
}

// Respell returns the oldest of the paths that lead to the same place as path, so that a folder has one second name.
func (o Origins) Respell(path string) string {
	isOther := map[string]bool{}
	for _, v := range slices.Backward(o.Versions) {
		earlier := string(v.Path)
		if !isOther[earlier] && share.IsSamePlace(earlier, path) {
			return earlier
		}
		isOther[earlier] = true
	}
	return path
}

// With returns the origins after a further version.
func (o Origins) With(v Origin) Origins {
	if o.Salt == "" {
		o.Salt = rand.Text()
	}
	earlier := o.Versions[:min(len(o.Versions), originsMax-1)]
	o.Versions = slices.Concat([]Origin{v}, earlier)
	return o
}

// NameKept returns the second name for the last version from a path.
func (o Origins) NameKept(name share.Name, path string) share.Name {
	return shortenBase(name) + share.Name(".path-"+makeTag(o.Salt+path))
}
