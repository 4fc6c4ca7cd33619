package finding

import (
	"encoding/json"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/share"
)

func TestEachKindHasItsTranslations(t *testing.T) {
	for tag := range language.Names() {
		var file struct{ Messages map[string]string }
		if err := json.Unmarshal(language.File(tag), &file); err != nil {
			t.Fatal(err)
		}
		for _, k := range declared {
			if file.Messages["check."+k.area] == "" {
				t.Errorf("%s.json lacks the title check.%s", tag, k.area)
			}
			if k.key != "" && file.Messages[k.key] == "" {
				t.Errorf("%s.json lacks the message %s", tag, k.key)
			}
		}
	}
}

func TestEachKindIsComplete(t *testing.T) {
	for _, k := range declared {
		f := k.Report(nil)
		switch {
		case k.weight == "" || k.text == "":
			t.Errorf("%+v lacks its weight or its text", k)
		case k.key == "" && !strings.Contains(k.text, "{cause}"):
			t.Errorf("%+v has neither a key nor a cause that brings one", k)
		case strings.ContainsAny(f.Message+f.Remedy, "{}"):
			t.Errorf("%+v has a wrong placeholder", k)
		}
	}
}

// The fields of Kind are not exported, so only a literal could make a finding without a declaration.
func TestNoFindingIsMadeWithoutADeclaration(t *testing.T) {
	literal := regexp.MustCompile(`\b(Finding|Obstacle)\{[{\s]*\w+:`)
	cli := os.DirFS("../../..")
	err := fs.WalkDir(cli, ".", func(name string, _ fs.DirEntry, err error) error {
		isProgram := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
		if err != nil || !isProgram {
			return err
		}
		source, err := fs.ReadFile(cli, name)
		if makes, may := literal.Match(source), name == "internal/control/finding/finding.go"; makes != may {
			t.Errorf("cli/%s makes a finding: %t, want %t; declare a kind in package finding, and call Report", name, makes, may)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestFill(t *testing.T) {
	k := Kind{subject: "album", cause: Cause{Text: "it is {n}"}}
	values := share.Values{"n": 1, "many": int64(2), "free_bytes": int64(2048), "path": "a\nb", "name": "{n}", "empty": ""}
	for text, want := range map[string]string{
		"{subject}: {cause}":                         "album: it is {n}",
		"{name} has {free_bytes}":                    "{n} has 2.0 KiB",
		"{path}":                                     share.Escape("a\nb"),
		"{n|one:a file|other:{n} files}":             "a file",
		"{many|one:a file|other:{many} files}":       "2 files",
		"a{empty|0:|other:b}{absent|0:|other:c}":     "a",
		"{many|0:no device|other:{many} are nearby}": "2 are nearby",
	} {
		if got := k.fill(text, values); got != want {
			t.Errorf("fill(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestKindWithoutKeyMatchesTheRestOfItsArea(t *testing.T) {
	blocked := SyncBlocked.Because(Cause{Key: "sync.no_answer"}).Report(nil)
	if !SyncBlocked.Is(blocked) || SyncBlocked.Is(SyncConflicts.Report(nil)) || FollowFails.Is(blocked) {
		t.Error("SyncBlocked must match a blocked folder, and nothing else")
	}
}
