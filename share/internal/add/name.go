package add

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// namesakesMax is how many shares of one name FindNameHolder looks at.
const namesakesMax = 32

// FindNameHolder implements Library.FindNameHolder of package share.
func (ad *Adder) FindNameHolder(path string, o Options) (holder report.Share, found bool) {
	name, err := names.ParseName(cmp.Or(o.Name, filepath.Base(path)))
	if err != nil || o.Scope.ByID || ad.Access.IsPrivate(o.Scope) {
		return holder, false
	}
	namesakes, _ := ad.Catalog.ByName(name.Digest(), namesakesMax) // adding fails as well if the catalog can't be read
	newest := slices.IndexFunc(namesakes, func(r catalog.Record) bool {
		isServed := r.HeldBack == o.HeldBack && !r.Term.HasExpired(time.Now())
		isUsersShare := r.Own && !ad.isMadeForTransfer(r)
		return isServed && isUsersShare && haveCommonPeople(r.Scope, o.Scope)
	})
	if newest < 0 {
		return holder, false
	}
	holder = namesakes[newest].Share
	return holder, holder.Path != o.MovedFrom && holder.Path != path && holder.Path != ad.Catalog.SpellPath(path)
}

// haveCommonPeople reports whether some peer is in both scopes.
func haveCommonPeople(a, b report.Scope) bool {
	return a.To == "" || slices.ContainsFunc(a.People(), b.Includes)
}
