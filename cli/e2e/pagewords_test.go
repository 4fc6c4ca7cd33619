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

	told "github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/language"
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
	for _, dir := range []string{"node", "share", "coord", "cli/control", "cli/fault", "cli/gateway"} {
		if err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, _ fs.DirEntry, err error) error {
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
func (b *browser) checkErrorTexts() {
	b.t.Helper()
	texts := textsWithCommands(b.t)
	given, err := json.Marshal(map[string]any{"kinds": told.Kinds(), "texts": texts})
	if err != nil {
		b.t.Fatal(err)
	}
	var said []string
	if err := b.eval(`import('/ui/words.js').then(({ said, plain, remedy }) => {
		const { kinds, texts } = `+string(given)+`
		const all = kinds.map(kind => said({ kind, message: 'x' }) === 'x' ? 'no words for ' + kind + ': p2pshare x' : said({ kind }))
		for (const text of texts) all.push(plain(text) || '-', said({ message: text }), said({ message: 'It failed', hint: text }), remedy({ check: 'group', subject: 'x', remedy: text }))
		return all
	})`, &said); err != nil {
		b.t.Fatal(err)
	}
	all := literals(b.t)
	const oneAdmin = "the group has only one admin: if that disk fails, changes to members need the recovery key; to add a second admin: p2pshare group grant PEER admin"
	for _, m := range []struct{ source, message, want string }{
		{"%s are to come, and %s are free in %s", "130 MiB are to come, and 39 MiB are free in /home/ann/p2pshare", "Not enough space: 136 MB needed, 40.9 MB free."},
		{"%d bytes are needed, and %d are free: %w", "write film.mkv: 136314880 bytes are needed, and 40894464 are free: no space left", "Not enough space: 136 MB needed, 40.9 MB free."},
		{"one try is left", "the number 6892 is right, and the words are not: one try is left: refused", "The words don’t match. Check them: 1 try left."},
		{"no try is left", "the number 6892 is right, and the words are not: no try is left: refused", "The words don’t match. No try is left. Ask for a new code."},
		{"the same content is also shared with %s through %s", "the same content is also shared with everybody through /home/ann/photo.jpg",
			"The same file is also in your shares for other people, who can download it there."},
		{"the publisher has removed more than half of %s", "the publisher has removed more than half of 4 files", "More than half of the files were deleted on the other device."},
		{"the publisher has gone back to an older version, maybe from a backup", "the publisher has gone back to an older version, maybe from a backup",
			"The other device has gone back to an older version, perhaps from a backup."},
		{oneAdmin, oneAdmin, "Only one computer can manage this group. If it is lost, the members can only be changed with the recovery key."},
	} {
		if !slices.Contains(all, m.source) {
			b.t.Errorf("the program says %q no longer: words.js has to know the new text", m.source)
		}
		if got := b.text(`import('/ui/words.js').then(({ said }) => said({ reason: 'no_space', message: ` + quoteJS(m.message) + ` }))`); got != m.want {
			b.t.Errorf("%q is said as %q, want %q", m.message, got, m.want)
		}
	}
	if len(texts) < 50 || len(said) < 4*len(texts)+50 {
		b.t.Errorf("only %d texts were said of %d", len(said), len(texts))
	}
	for _, text := range said {
		if text == "" || namesCommand.MatchString(text) || incompleteCondition.MatchString(text) {
			b.t.Errorf("the page says %q", text)
		}
	}
}

// The page's own texts must not mention commands either, except on the login page, which explains how to log
// in.
func TestPageTextsMentionNoCommands(t *testing.T) {
	var english struct{ Web, Messages json.RawMessage }
	if err := json.Unmarshal(language.File("en"), &english); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(english.Web) + string(english.Messages)) {
		if namesCommand.MatchString(line) {
			t.Errorf("en.json has %s", line)
		}
	}
	comment := regexp.MustCompile(`(?m)^\s*//.*$|[^:'"]//.*$`)
	words := regexp.MustCompile(`'[^'\n]*'|>[^<]*<`)
	files, err := filepath.Glob("../web/files/*")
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
