package control

import (
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func TestRestrictionsStayUnlessTheRequestDropsThem(t *testing.T) {
	cfg := openOffline(t)
	path := writeTestFile(t, "diary.txt")
	must(cfg.Library.Add(t.Context(), path, share.AddOptions{Scope: share.Scope{Unlisted: true}}))(t)
	c := newTermsChecker(cfg)

	for _, test := range []struct {
		terms             AddTerms
		unlisted, refused bool
	}{
		{AddTerms{}, true, false},
		{AddTerms{DropRestrictions: true}, false, false},
		{AddTerms{IfRestricted: RefuseIfRestricted}, true, true},
	} {
		checked := must(c.checkTerms(test.terms, path))(t)
		o, _, err := c.applyTerms(checked, path, share.AddOptions{})
		if o.Scope.Unlisted != test.unlisted || (err != nil) != test.refused {
			t.Errorf("%+v: unlisted is %t (%v), want %t, and refused %t", test.terms, o.Scope.Unlisted, err, test.unlisted, test.refused)
		}
	}
}
