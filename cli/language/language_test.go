package language

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// readTexts returns all texts of a language by their paths, such as "web/phases/local".
func readTexts(t *testing.T, tag string) map[string]string {
	t.Helper()
	var file any
	if !jsontext.Value(File(tag)).IsValid() {
		t.Fatalf("%s.json is no valid JSON, or has a key twice", tag)
	}
	if err := json.Unmarshal(File(tag), &file); err != nil {
		t.Fatalf("%s.json: %v", tag, err)
	}
	texts := map[string]string{}
	var collect func(at string, value any)
	collect = func(at string, value any) {
		switch value := value.(type) {
		case string:
			texts[at] = value
		case []any:
			for i, v := range value {
				collect(path.Join(at, strconv.Itoa(i)), v)
			}
		case map[string]any:
			for key, v := range value {
				collect(path.Join(at, key), v)
			}
		default:
			t.Errorf("%s.json: %s is %v, want a text", tag, at, value)
		}
	}
	collect("", file)
	return texts
}

var (
	insertion = regexp.MustCompile(`\{\w*\}|<[^>]+>`)
	valueName = regexp.MustCompile(`\{(\w+)[|}]`)
	// a choice without braces in its forms
	plainChoice = regexp.MustCompile(`\{\w+(\|((\d+|zero|one|two|few|many),?)+:[^{|}]*)*\|other:[^{|}]*\}`)
)

func insertionsOf(text string) []string {
	return slices.Compact(slices.Sorted(slices.Values(insertion.FindAllString(text, -1))))
}

// checkText returns what is wrong with the translation of an English text, or "".
func checkText(key, text, english string) string {
	if (text == "") != (english == "") || !slices.Equal(insertionsOf(text), insertionsOf(english)) {
		return fmt.Sprintf("want a text with %v", insertionsOf(english))
	}
	_, given, _ := strings.Cut(key, "(")
	hasOwnNames := strings.HasPrefix(key, "messages/") || strings.HasPrefix(key, "serverPages/")
	for _, m := range valueName.FindAllStringSubmatch(text, -1) {
		if (hasOwnNames && !strings.Contains(english, "{"+m[1])) || (!hasOwnNames && !slices.Contains(strings.Split(strings.TrimSuffix(given, ")"), ", "), m[1])) {
			return "it gets no value " + m[1]
		}
	}
	rest := insertion.ReplaceAllString(text, "")
	for plainChoice.MatchString(rest) && !strings.HasPrefix(key, "serverPages/") {
		rest = plainChoice.ReplaceAllString(rest, "")
	}
	if strings.ContainsAny(rest, "{}") {
		return "it has a wrong choice"
	}
	return ""
}

// TestLanguagesHaveTheSameTexts also compares the values and elements in the texts, and checks their choices.
func TestLanguagesHaveTheSameTexts(t *testing.T) {
	english := readTexts(t, "en")
	for tag := range Names() {
		texts := readTexts(t, tag)
		for key := range english {
			if _, ok := texts[key]; !ok {
				t.Errorf("%s.json lacks %s", tag, key)
			}
		}
		for key, text := range texts {
			if _, ok := english[key]; !ok {
				t.Errorf("%s.json has %s, and en.json has not", tag, key)
			} else if wrong := checkText(key, text, english[key]); wrong != "" {
				t.Errorf("%s.json: %s is %q: %s", tag, key, text, wrong)
			}
		}
		if units := strings.Fields(texts["serverPages/units"]); len(units) != 7 {
			t.Errorf("%s.json has the units %q, want 7", tag, units)
		}
	}
	for _, text := range []string{"", "files", "{n} {m}", "{n} {m|other:x}", "{n} {n|one:x}", "{n} {n|eins:x|other:y}", "{n} {n|other:x"} {
		if checkText("web/files(n)", text, "{n} files") == "" {
			t.Errorf("the translation %q is accepted", text)
		}
	}
}

// TestEachTextIsUsed finds keys in the pages and in the Go code that makes them.
func TestEachTextIsUsed(t *testing.T) {
	said := regexp.MustCompile(`\.(?:Say|HTML)(?: |\()"(\w+)"`)
	byScript := regexp.MustCompile(`\bsay\("(\w+)"|\btexts\.([a-z]\w*)`)
	quoted := regexp.MustCompile(`"(\w+)"`)
	forScript := regexp.MustCompile(`{{.JSON[^}]*}}`)
	used := ""
	for _, pattern := range []string{"internal/control/gateway/*", "internal/control/links/*", "internal/control/web.go", "web/files/login.html", "language/language.go",
		"internal/commands/running/notices.go", "internal/commands/running/attendant.go", "internal/user/service/menus_table.go"} {
		names, err := fs.Glob(os.DirFS(".."), pattern)
		if err != nil || len(names) == 0 {
			t.Fatal(pattern, err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			data, err := os.ReadFile("../" + name)
			if err != nil {
				t.Fatal(err)
			}
			source := string(data)
			used += source
			given := forScript.FindString(source)
			for _, m := range append(said.FindAllStringSubmatch(source, -1), quoted.FindAllStringSubmatch(given, -1)...) {
				if Of("en")[m[1]] == "" {
					t.Errorf("%s uses the text %s, which does not exist", name, m[1])
				}
			}
			for _, m := range byScript.FindAllStringSubmatch(source, -1) {
				if key := m[1] + m[2]; !strings.Contains(given, `"`+key+`"`) {
					t.Errorf("the script of %s uses the text %s, which .JSON does not give it", name, key)
				}
			}
		}
	}
	for key := range Of("en") {
		if !strings.Contains(used, `"`+key+`"`) {
			t.Errorf("no page uses the text %s", key)
		}
	}
}

// TestEachKeyOfTheAPIHasAText finds the keys of messages in the program by the part before their dot. Package
// fault checks the kinds and reasons of errors, and package control the titles of findings.
func TestEachKeyOfTheAPIHasAText(t *testing.T) {
	english := readTexts(t, "en")
	key := regexp.MustCompile(`"((?:error|code|offer|send|link|add|entry|watch|followed|sync|neighbor|search|group|pin|restore|doctor)\.[a-z_]+)"`)
	fileName := regexp.MustCompile(`\.(json|html|go|txt|db|key|js)$`)
	used := map[string]bool{}
	for _, dir := range []string{"../internal/control", "../internal/fault", "../internal/connect", "../../coord", "../../share"} {
		if err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := os.ReadFile(name)
			for _, m := range key.FindAllStringSubmatch(string(source), -1) {
				used[m[1]] = true
				if english["messages/"+m[1]] == "" && !fileName.MatchString(m[1]) {
					t.Errorf("%s has the key %s, which has no text", name, m[1])
				}
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	for name := range english {
		if name, ok := strings.CutPrefix(name, "messages/"); ok && key.MatchString(`"`+name+`"`) && !used[name] {
			t.Errorf("the program has no message with the key %s", name)
		}
	}
}

func TestLanguageFollowsTheBrowser(t *testing.T) {
	for header, want := range map[string]string{
		"":                             "en",
		"de":                           "de",
		"de-AT,de;q=0.9,en;q=0.8":      "de",
		"en-US,en;q=0.9,de;q=0.8":      "en",
		"fr-CA, de;q=0.7, en;q=0.3":    "fr",
		"xx, it;q=0.5, es-MX;q=0.4":    "es",
		"xx, it;q=0.5":                 "en",
		"en;q=0.2, DE;q=0.4":           "de",
		"den, enm":                     "en",
		"de;q=0":                       "en",
		"*":                            "en",
		";q=;;,,de;q=x;q=y,=,en;q=NaN": "de",
	} {
		if got := Of(header)["lang"]; got != want {
			t.Errorf("Of(%q) is %s, want %s", header, got, want)
		}
	}
}

func TestSizes(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 999: "999 B", 1000: "1,0 kB", 3_145_728: "3,1 MB", 9_960_000: "10 MB",
		999_400_000: "999 MB", 999_500_000: "1,0 GB", 1 << 40: "1,1 TB", math.MaxInt64: "9,2 EB"} {
		if got := Of("de").Size(n); got != want {
			t.Errorf("Size(%d) in German = %q, want %q", n, got, want)
		}
	}
	for tag, want := range map[string]string{"en": "1.5 kB", "fr": "1,5 ko"} {
		if got := Of(tag).Size(1500); got != want {
			t.Errorf("Size(1500) in %s = %q, want %q", tag, got, want)
		}
	}
}

func TestValuesAreNotInterpreted(t *testing.T) {
	if got, want := Of("en").Say("arrivedAs", "{size}", "{name}", "{name}", "a"), "{name}, arrived as a"; got != want {
		t.Errorf("Say = %q, want %q", got, want)
	}
	if got, want := string(Of("en").HTML("from", "{name}", "<b>")), "From <bdi>&lt;b&gt;</bdi>"; got != want {
		t.Errorf("HTML = %q, want %q", got, want)
	}
}
