package e2e

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	told "github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// namesCommand matches commands, flags and settings in a text, but not "p2pshare has stopped".
var namesCommand = regexp.MustCompile(`p2pshare (?:add|get|ls|rm|find|lan|transfers|send|receive|inbox|serve-link|ui|group|pin|unpin|pins|verify|gc|trust|untrust|forget|block|unblock|daemon|status|doctor|limits|peers|id|config|service|bootstrap|help|version|completion|man)\b|(^|[\s(])--[a-z]|config\.toml`)

// incompleteCondition matches a condition without the part that belongs to it.
var incompleteCondition = regexp.MustCompile(`(^|; |\. )(only )?if [^,;:]*(;|$)`)

// textsWithCommands returns the texts of the program that mention a command, a flag or a setting.
func textsWithCommands(t testing.TB) (texts []string) {
	t.Helper()
	return slices.DeleteFunc(literals(t), func(s string) bool { return !namesCommand.MatchString(s) })
}

// literals returns the texts in the packages below the commands.
func literals(t testing.TB) (texts []string) {
	t.Helper()
	for _, dir := range []string{"node", "share", "coord", "cli/internal/control", "cli/internal/fault"} {
		if err := filepath.WalkDir(filepath.Join("../../..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING {
					if s, err := strconv.Unquote(text.Value); err == nil {
						texts = append(texts, s)
					}
				}
				return true
			})
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

// checkErrorTexts lets the page show every possible error and problem, by kind and by text. No text may
// mention a command or a flag, or be empty.
func checkErrorTexts(b *lab.Chromium) {
	b.T.Helper()
	texts := textsWithCommands(b.T)
	given, err := json.Marshal(map[string]any{"kinds": told.Kinds(), "texts": texts})
	if err != nil {
		b.T.Fatal(err)
	}
	var said []string
	if err := b.Eval(`import('/ui/words.js').then(({ said, saidIn }) => {
		const { kinds, texts } = `+string(given)+`
		const all = kinds.map(kind => said({ kind, message: 'x' }).endsWith(': x') ? 'no words for ' + kind + ': p2pshare x' : said({ kind }))
		for (const text of texts) all.push(saidIn({ problem: text }, 'problem'), said({ message: text }), said({ reason: 'failed', message: 'x', hint: text }), said({ check: 'group', message: 'x', remedy: text }))
		return all
	})`, &said); err != nil {
		b.T.Fatal(err)
	}
	for given, want := range map[string]string{
		`{ key: 'error.space', kind: 'no_space', values: { needed_bytes: 136314880, free_bytes: 40894464 } }`: "Not enough space: 130 MiB needed, 39 MiB free.",
		`{ key: 'error.space', values: { needed_bytes: 1048575, free_bytes: 10188 } }`:                        "Not enough space: 1.0 MiB needed, 9.9 KiB free.",
		`{ key: 'code.wrong_tries', values: { left: 1 } }`:                                                    "The words don’t match. Check them: 1 try left.",
		`{ key: 'code.wrong_tries', values: { left: 0 } }`:                                                    "The words don’t match. No try is left. Ask for a new code.",
		`{ key: 'add.also_shared' }`:                                                                          "The same file is also in your shares for other people, who can download it there.",
		`{ key: 'followed.most_deleted' }`:                                                                    "More than half of the files were deleted on the other device.",
		`{ key: 'followed.older' }`:                                                                           "The other device has gone back to an older version, perhaps from a backup.",
		`{ key: 'group.one_admin' }`:                                                                          "Only one computer can manage this group. If it is lost, the members can only be changed with the recovery key.",
		`{ key: 'constructor', kind: 'withdrawn' }`:                                                           "This is no longer shared.",
		`{ reason: 'refused', message: 'it is locked; run p2pshare gc' }`:                                     "This was refused. Details: it is locked",
	} {
		if got := b.Text(`import('/ui/words.js').then(({ said }) => said(` + given + `))`); got != want {
			b.T.Errorf("%s is said as %q, want %q", given, got, want)
		}
	}
	if len(texts) < 50 || len(said) < 4*len(texts)+50 {
		b.T.Errorf("only %d texts were said of %d", len(said), len(texts))
	}
	for _, text := range said {
		if text == "" || namesCommand.MatchString(text) || incompleteCondition.MatchString(text) {
			b.T.Errorf("the page says %q", text)
		}
	}
}

// The page's own texts must not mention commands either, except on the login page, which explains how to log
// in, and in the text that explains how to start p2pshare again.
func TestPageTextsMentionNoCommands(t *testing.T) {
	var english struct{ Web, Messages json.RawMessage }
	if err := json.Unmarshal(language.File("en"), &english); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(english.Web) + string(english.Messages)) {
		if namesCommand.MatchString(line) && !strings.Contains(line, `"stopped":`) {
			t.Errorf("en.json has %s", line)
		}
	}
	comment := regexp.MustCompile(`(?m)^\s*//.*$|[^:'"]//.*$`)
	words := regexp.MustCompile(`'[^'\n]*'|>[^<]*<`)
	files, err := filepath.Glob("../../web/files/*")
	if err != nil || len(files) < 15 {
		t.Fatal(files, err)
	}
	for _, path := range files {
		name := filepath.Base(path)
		if name == "login.html" || name == "style.css" {
			continue
		}
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range words.FindAllString(comment.ReplaceAllString(string(data), ""), -1) {
			if namesCommand.MatchString(text) && !strings.Contains(text, "p2pshare events") {
				t.Errorf("%s says %s", name, text)
			}
		}
	}
}
