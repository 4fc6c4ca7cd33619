package pinning

import (
	"crypto/rand"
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
}

// Origin is the path of one version.
type Origin struct {
	ID   content.ID `json:"id"`
	Path []byte     `json:"path"` // not a string, because JSON would change one that is no UTF-8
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
func (o Origins) With(id content.ID, path string) Origins {
	if o.Salt == "" {
		o.Salt = rand.Text()
	}
	earlier := o.Versions[:min(len(o.Versions), originsMax-1)]
	o.Versions = slices.Concat([]Origin{{id, []byte(path)}}, earlier)
	return o
}

// NameKept returns the second name for the last version from a path.
func (o Origins) NameKept(name share.Name, path string) share.Name {
	return shortenBase(name) + share.Name(".path-"+makeTag(o.Salt+path))
}
