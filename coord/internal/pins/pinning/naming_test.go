package pinning

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

func TestChooseName(t *testing.T) {
	plain := func(name share.Name) report.PathPin { return report.PathPin{Name: name} }
	sealed := func(name share.Name) report.PathPin { return report.PathPin{Name: name, IsSealed: true} }
	type pins = []report.PathPin

	for name, x := range map[string]struct {
		facts  Naming
		want   report.PathPin
		reason report.NameReason
	}{
		"a first pin":                   {Naming{}, plain("base"), report.NameIsDefault},
		"a first pin of a share":        {Naming{ShareName: "share"}, plain("share"), report.NameIsDefault},
		"a first sealed pin of a share": {Naming{ShareName: "share", Asked: sealed("")}, sealed("base"), report.NameIsDefault},
		"the share has ended":           {Naming{Pins: pins{plain("old")}}, plain("old"), report.NameIsKept},
		"the share has a new name":      {Naming{ShareName: "share", Pins: pins{plain("old")}}, plain("old"), report.NameIsKept},
		"it was renamed":                {Naming{Pins: pins{plain("new"), plain("old")}}, plain("new"), report.NameIsKept},
		"--name":                        {Naming{Asked: plain("new"), Pins: pins{plain("old")}}, plain("new"), report.NameIsAsked},
		"--sealed for a readable pin":   {Naming{Asked: sealed(""), Pins: pins{plain("old")}}, sealed("old"), report.NameIsKept},
		"--sealed is forgotten":         {Naming{Pins: pins{sealed("old")}}, sealed("old"), report.NameIsKept},
		"--name for a sealed pin":       {Naming{Asked: plain("new"), Pins: pins{sealed("old")}}, sealed("new"), report.NameIsAsked},
		"both kinds":                    {Naming{Pins: pins{plain("new"), sealed("old")}}, sealed("old"), report.NameIsKept},

		"--replace with a rival":       {Naming{Rival: RivalMember, IsRivalEarlier: true}, plain("base"), report.NameIsDefault},
		"a first --every":              {Naming{Repetition: report.FirstRepetition}, plain("base"), report.NameIsDefault},
		"a first --every with a rival": {Naming{Repetition: report.FirstRepetition, Rival: RivalMember}, plain("free"), report.NameIsOwn},
		"the same for a sealed pin":    {Naming{Repetition: report.FirstRepetition, Rival: RivalPath, Pins: pins{sealed("old")}}, sealed("free"), report.NameIsOwn},
		"the same with --name":         {Naming{Repetition: report.FirstRepetition, Rival: RivalPath, Asked: plain("base")}, plain("base"), report.NameIsAsked},
		"the earlier one of 0.7.0":     {Naming{Repetition: report.UnsettledRepetition, Rival: RivalMember}, plain("base"), report.NameIsDefault},
		"the later one of 0.7.0":       {Naming{Repetition: report.UnsettledRepetition, Rival: RivalMember, IsRivalEarlier: true}, plain("free"), report.NameIsOwn},
	} {
		x.facts.BaseName = "base"
		x.facts.FreeName = "free"
		if got, reason := ChooseName(x.facts); got != x.want || reason != x.reason {
			t.Errorf("%s: ChooseName = %v, %s; want %v, %s", name, got, reason, x.want, x.reason)
		}
	}
}

func TestProposeOwnName(t *testing.T) {
	for _, x := range []struct {
		taken   share.Name
		isDir   bool
		alias   string
		attempt int
		want    share.Name
	}{
		{"Documents", true, "Bob's PC", 1, "Documents-bobspc"},
		{"site.org", true, "bob", 2, "site.org-bob-2"},
		{"notes.txt", false, "bob", 1, "notes-bob.txt"},
		{".profile", false, "", 1, ".profile-2"},
	} {
		if got := ProposeOwnName(x.taken, x.isDir, x.alias, x.attempt); got != x.want {
			t.Errorf("ProposeOwnName of %s = %s, want %s", x.taken, got, x.want)
		}
	}

	long := ProposeOwnName(share.Name(strings.Repeat("é", 125)+".txt"), false, strings.Repeat("b", 50), 99)
	if _, err := share.ParseName(string(long)); err != nil {
		t.Errorf("the proposal for a long name is invalid: %v", err)
	}
}
