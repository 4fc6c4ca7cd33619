package pinning

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestJudgeHidden(t *testing.T) {
	var (
		asked    = HiddenChoice{IsIncluded: true, Reason: HiddenAskedFor}
		included = HiddenChoice{IsIncluded: true, Rule: names.HiddenByDefault, Reason: HiddenByDefault}
		unshared = HiddenChoice{Rule: names.HiddenUnshared, Reason: HiddenNotInShare}
		withheld = HiddenChoice{Rule: names.HiddenWithheld, Reason: HiddenInOpenGroup}
		old      = HiddenChoice{Reason: HiddenNotInEarlier}
		home     = HiddenChoice{Reason: HiddenInHomeFolder}
	)
	after := func(c HiddenChoice) *share.Original { return &share.Original{Hidden: c.IsIncluded, HiddenRule: c.Rule} }
	refused := func(c HiddenChoice) HiddenChoice {
		c.NeedsFlag = true
		return c
	}

	for name, c := range map[string]struct {
		facts HiddenFacts
		want  HiddenChoice
	}{
		"a first pin":                 {HiddenFacts{}, included},
		"a later version":             {HiddenFacts{Earlier: after(included)}, included},
		"the flag beats all guards":   {HiddenFacts{IsAskedFor: true, IsShared: true, HasHomeFolder: true, IsGroupOpen: true}, asked},
		"the flag is remembered":      {HiddenFacts{Earlier: after(asked), HasHomeFolder: true, IsGroupOpen: true}, asked},
		"sealed files need no guard":  {HiddenFacts{IsSealed: true, IsShared: true, HasHomeFolder: true, IsGroupOpen: true}, included},
		"a run that gets a new name":  {HiddenFacts{Repetition: RepetitionRuns}, old},
		"a share":                     {HiddenFacts{IsShared: true}, unshared},
		"a share with them":           {HiddenFacts{IsShared: true, ShareHasHidden: true}, included},
		"a share that gets them":      {HiddenFacts{Earlier: after(unshared), IsShared: true, ShareHasHidden: true}, included},
		"a share that has ended":      {HiddenFacts{Earlier: after(unshared)}, unshared},
		"a share after the first pin": {HiddenFacts{Earlier: after(included), IsShared: true}, included},
		"a repeated share":            {HiddenFacts{IsShared: true, Repetition: RepetitionBegins}, included},
		"a share, repeated later":     {HiddenFacts{Earlier: after(unshared), IsShared: true, Repetition: RepetitionBegins}, included},

		"a home folder":                   {HiddenFacts{HasHomeFolder: true}, refused(home)},
		"a shared home folder":            {HiddenFacts{HasHomeFolder: true, IsShared: true}, unshared},
		"a home folder, repeated later":   {HiddenFacts{Earlier: after(old), HasHomeFolder: true, Repetition: RepetitionBegins}, refused(home)},
		"a run is never refused":          {HiddenFacts{HasHomeFolder: true, Repetition: RepetitionRuns}, home},
		"an open group":                   {HiddenFacts{IsGroupOpen: true}, refused(withheld)},
		"a share in an open group":        {HiddenFacts{IsGroupOpen: true, IsShared: true}, unshared},
		"a group that has opened":         {HiddenFacts{Earlier: after(included), IsGroupOpen: true}, withheld},
		"a group that has closed":         {HiddenFacts{Earlier: after(withheld)}, included},
		"repeated later in an open group": {HiddenFacts{Earlier: after(old), IsGroupOpen: true, Repetition: RepetitionBegins}, withheld},

		"a name of 0.7.0":        {HiddenFacts{Earlier: after(old)}, old},
		"its run":                {HiddenFacts{Earlier: after(old), Repetition: RepetitionRuns}, old},
		"its second --every":     {HiddenFacts{Earlier: after(old), Repetition: RepetitionGoesOn}, old},
		"its first --every":      {HiddenFacts{Earlier: after(old), Repetition: RepetitionBegins}, included},
		"a sealed name of 0.7.0": {HiddenFacts{Earlier: after(old), IsSealed: true}, old},
	} {
		if got := JudgeHidden(c.facts); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestHasHomeFolder(t *testing.T) {
	root := t.TempDir()
	for dir, want := range map[string]bool{
		".": true, "home": true, "home/ann": true, "home/bob": true,
		"home/ann/Documents": false, "home/bob/home": false, "srv": false,
	} {
		path := filepath.Join(root, dir)
		if err := os.MkdirAll(path, 0o755); err != nil {
			t.Fatal(err)
		}
		if got := HasHomeFolder(path, filepath.Join(root, "home", "ann")); got != want {
			t.Errorf("HasHomeFolder(%s) = %v", dir, got)
		}
	}
}
