package config

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/BurntSushi/toml"
)

// tomlMarksMax limits how often the characters = . [ and { occur outside of strings and comments. Each setting needs at most
// two, because none is nested. The parser's time and memory grow with the square of their number.
const tomlMarksMax = 256

// tomlToken matches a comment, a string, or one of the characters of tomlMarksMax. A string needs no closing quotes to
// match, so that no part of a text is searched twice.
var tomlToken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)#[^\n]*|"""(?:\\.?|[^\\])*?(?:"{3,}|\z)|'''.*?(?:'{3,}|\z)|"(?:\\.|[^"\\\n])*"?|'[^'\n]*'?|[=.[{]`)
})

var errNotUTF8 = errors.New("it is not UTF-8 text")

// decodeTOML parses the text of a settings file. Comments may be in any encoding that extends ASCII, such as Latin-1.
func decodeTOML(text string) (map[string]any, error) {
	marks := 0
	text = tomlToken().ReplaceAllStringFunc(text, func(token string) string {
		switch token[0] {
		case '#':
			return strings.ToValidUTF8(token, "?")
		case '=', '.', '[', '{':
			marks++
		}
		return token
	})
	if marks > tomlMarksMax {
		return nil, errors.New("it has too many keys, or nested ones; each setting is one KEY = VALUE")
	}
	for i, line := range strings.Split(text, "\n") {
		if !utf8.ValidString(line) {
			return nil, fmt.Errorf("line %d: %w", i+1, errNotUTF8)
		}
	}
	raw := map[string]any{}
	_, err := toml.Decode(text, &raw)
	return raw, err
}

// encodeTOMLValue returns a value as it stands after the = of a line.
func encodeTOMLValue(v any) (string, error) {
	line, err := toml.Marshal(map[string]any{"v": v})
	return strings.TrimSpace(strings.TrimPrefix(string(line), "v =")), err
}
