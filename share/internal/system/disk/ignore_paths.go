package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/p2pshare/p2pshare/share/names"
)

// People write paths into an ignore file as their shell or their file manager shows them. By the rules of .gitignore, such a line
// would silently match nothing.

// parseIgnoreWithPaths is parseIgnore for a file in the directory dir, whose lines may also be such paths.
func parseIgnoreWithPaths(text []byte, dir string) ([]Pattern, []ignoreProblem) {
	var patterns []byte
	for n, line := range SplitIgnoreText(text) {
		bare := strings.TrimSpace(line)
		if !strings.HasPrefix(bare, "#") && isWindowsPath(bare, dir) {
			advice := fmt.Sprintf("a backslash separates no folders here; write %s instead", names.Escape(convertWindowsPath(bare, dir)))
			return nil, []ignoreProblem{{n, advice, true}}
		}

		if anchored := trimDotStep(bare); anchored != bare {
			line = anchored
		}
		patterns = append(append(patterns, line...), '\n')
	}
	return parseIgnore(patterns)
}

// trimDotStep turns ./secret.key into /secret.key, also in an exception.
func trimDotStep(line string) string {
	sign, rest := cutSign(line)
	if strings.HasPrefix(rest, "./") {
		return sign + rest[1:]
	}
	return line
}

func cutSign(line string) (sign, rest string) {
	rest = strings.TrimPrefix(line, "!")
	return line[:len(line)-len(rest)], rest
}

// hasNeedlessEscape reports whether a line has a backslash before a letter or a digit.
func hasNeedlessEscape(line string) bool {
	isEscaped := false
	for _, r := range line {
		if isEscaped && (unicode.IsLetter(r) || unicode.IsDigit(r)) {
			return true
		}
		isEscaped = r == '\\' && !isEscaped
	}
	return false
}

// isWindowsPath reports whether the backslashes in a line of an ignore file in dir separate folders, and escape nothing.
func isWindowsPath(line, dir string) bool {
	_, rest := cutSign(line)
	first, after, hasBackslash := strings.Cut(rest, `\`)
	if !hasBackslash {
		return false
	}

	info, err := os.Stat(filepath.Join(dir, filepath.FromSlash(first)))
	followsFolder := first != "" && !strings.HasSuffix(first, "/") && err == nil && info.IsDir()
	return (followsFolder && !strings.HasPrefix(after, " ")) || hasNeedlessEscape(rest)
}

// convertWindowsPath returns the line that means a path of Windows.
func convertWindowsPath(line, dir string) string {
	sign, rest := cutSign(line)
	if local, err := filepath.Rel(dir, rest); err == nil && filepath.IsLocal(local) {
		rest = "/" + local
	}
	return trimDotStep(sign + strings.ReplaceAll(rest, `\`, "/"))
}
