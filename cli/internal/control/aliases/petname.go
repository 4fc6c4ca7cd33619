package aliases

import (
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/share"
)

// SuggestPetname returns a petname for a peer that calls itself name. The result never looks like an existing petname, because a
// stranger may use the name of a friend.
func SuggestPetname(trust share.Trust, name string) share.Petname {
	name = strings.Trim(strings.Map(func(r rune) rune {
		if strings.ContainsRune(`#@:/\ `, r) || share.Escape(string(r)) != string(r) {
			return '-'
		}
		return r
	}, strings.TrimSuffix(name, ".local")), "-.")
	var taken share.Lookalikes
	exact := map[string]bool{}
	for _, f := range trust.Friends {
		taken.Add(string(f.Name))
		exact[share.Name(f.Name).Lookup()] = true
	}
	for n, text := 2, name; ; n, text = n+1, fmt.Sprintf("%s-%d", name, n) {
		petname, err := share.ParsePetname(text)
		if err != nil || (!exact[share.Name(petname).Lookup()] && taken.Like(string(petname)) == "") {
			return petname
		}
	}
}
