// Package findingtest checks findings in the tests of the packages that make them.
package findingtest

import (
	"encoding/json"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/language"
)

var englishMessages = sync.OnceValue(func() map[string]string {
	var file struct{ Messages map[string]string }
	json.Unmarshal(language.File("en"), &file) // if it fails, CheckKey finds no texts
	return file.Messages
})

// CheckKey checks that a finding has a title and a text in cli/language, and all values for that text.
func CheckKey(t *testing.T, f api.Finding) {
	t.Helper()
	text := englishMessages()[f.Key]
	if text == "" || englishMessages()["check."+f.Check] == "" {
		t.Errorf("en.json has no text or no title for %+v", f)
	}
	if strings.Contains(f.Message+f.Remedy, "<nil>") {
		t.Errorf("%+v lacks a value for its English text", f)
	}
	for _, m := range regexp.MustCompile(`\{(\w+)`).FindAllStringSubmatch(text, -1) {
		if f.Values[m[1]] == nil {
			t.Errorf("%+v lacks the value %s", f, m[1])
		}
	}
}
