package web

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var usedKey = regexp.MustCompile(`\bt\.(\w+)|data-(?:text|label|example)="(\w+)"`)

// textKeys returns the keys of the English texts, without their parameters.
func textKeys(t *testing.T) (keys []string) {
	t.Helper()
	var english struct{ Web map[string]any }
	data, err := os.ReadFile("../language/en.json")
	if err == nil {
		err = json.Unmarshal(data, &english)
	}
	if err != nil || len(english.Web) < 300 {
		t.Fatalf("en.json has %d texts: %v", len(english.Web), err)
	}
	for signature := range english.Web {
		key, _, _ := strings.Cut(signature, "(")
		if slices.Contains(keys, key) {
			t.Errorf("en.json has two texts %s", key)
		}
		keys = append(keys, key)
	}
	return keys
}

func readPage(t *testing.T, file string) string {
	t.Helper()
	data, err := fs.ReadFile(Files(), file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// pageFiles returns the modules and pages that show texts.
func pageFiles(t *testing.T) []string {
	t.Helper()
	all, err := fs.Glob(Files(), "*.js")
	if err != nil {
		t.Fatal(err)
	}
	return append(all, "index.html")
}

func TestEachTextIsUsed(t *testing.T) {
	used := map[string]string{}
	for _, name := range pageFiles(t) {
		for _, m := range usedKey.FindAllStringSubmatch(readPage(t, name), -1) {
			used[m[1]+m[2]] = name
		}
	}
	keys := textKeys(t)
	for _, key := range keys {
		if used[key] == "" {
			t.Errorf("no module uses the text %s", key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(used)) {
		if !slices.Contains(keys, key) {
			t.Errorf("%s uses the text %s, which no language has", used[key], key)
		}
	}
}

// All words that the user sees must be in the text files, so that they can be translated.
func TestModulesHaveNoTextsOfTheirOwn(t *testing.T) {
	words := regexp.MustCompile(`'([A-Z][a-z]+| [a-z]{2,} )[^'\n]*'|>[^<{}=]*[A-Za-z]{2,}[^<]*</`)
	program := regexp.MustCompile(`(?m)^import .*|\s*//.*$|'(AbortError|Authorization|Content-Type|Escape|Files|Sent |Session )'|<strong>p2pshare</strong>|<title>p2pshare</title>|<noscript>.*</noscript>`)
	for _, name := range pageFiles(t) {
		for _, text := range words.FindAllString(program.ReplaceAllString(readPage(t, name), ""), -1) {
			t.Errorf("%s has the text %s: move it into the files of cli/language", name, text)
		}
	}
}

// A field with a maximum length drops the end of a text that the user pastes, without a word.
func TestNoFieldCutsAText(t *testing.T) {
	for _, name := range pageFiles(t) {
		if strings.Contains(strings.ToLower(readPage(t, name)), "maxlength") {
			t.Errorf("%s limits the length of a field", name)
		}
	}
}
