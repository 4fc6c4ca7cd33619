package household

import (
	"fmt"
	"testing"
)

func TestFindSuggestions(t *testing.T) {
	for sentence, want := range map[string]string{
		"use another name: p2pshare get ann/Pictures -o 'Pictures (2)'":     `[["get" "ann/Pictures" "-o" "Pictures (2)"]]`,
		"save elsewhere with -o PATH, or replace it with --force":           `[["get" "a" "-o" "PATH"] ["get" "a" "--force"]]`,
		"p2pshare ls lists it, and p2pshare rm NAME stops sharing it":       `[["ls"] ["rm" "NAME"]]`,
		"not shared here; p2pshare add --extend here changes that":          `[["add" "--extend" "here"]]`,
		"when that has ended, run p2pshare config apply":                    `[["config" "apply"]]`,
		"any downloaded data is kept; run the same command again to resume": `[["get" "a"]]`,
		"the running p2pshare (process 7) has its own settings":             `[]`,
	} {
		if got := fmt.Sprintf("%q", findSuggestions(sentence, []string{"get", "a"})); got != want {
			t.Errorf("findSuggestions(%q) = %s, want %s", sentence, got, want)
		}
	}
}
