package words

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Parse implements ParseTyped of package share: the rules that need no peer. It returns FIRST/NAME/PATH as the name NAME of
// the contact FIRST, and a short ID as a name.
func Parse(text string, o Options) (m report.Meaning, err error) {
	inside := ""
	switch path := findLocalPath(o.AsLocalPath); {
	case o.Literal:
		m.What, err = names.ParseLiteral(text)
	case path != "":
		return report.Meaning{LocalPath: path}, nil
	case o.TakesCode && names.LooksLikeCode(text):
		m.Code, err = names.ParseCodeLink(text)
		return m, err
	default:
		m.What, inside, err = parseUnlessSecret(text)
	}
	if err != nil {
		return report.Meaning{}, err
	}
	m.What.Newest = isLink(m.What) && len(m.What.Peers) > 0
	m.Inside, err = joinPaths(inside, o.Inside)
	return m, err
}

// findLocalPath returns the path if it is absolute and exists, or else "".
func findLocalPath(path string) string {
	if !filepath.IsAbs(path) {
		return ""
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) { // a file that this peer can't read is still the one that is meant
		return ""
	}
	return path
}

func parseUnlessSecret(text string) (w names.What, inside string, err error) {
	w, inside, err = splitOffPath(text)
	switch secret := names.FindSecret(text); {
	case secret == names.SecretLink && w.ID.IsZero():
		return w, inside, cmp.Or(refuseWebAddress(text), err)
	case secret == "", secret == names.SecretLink:
	case secret.MayBeName(): // Interpret looks whether it is a name
	case secret == names.SecretPhrase && !w.ID.IsZero(): // the words are a message around a link, and are not searched for
	default:
		return w, "", refusals[secret]
	}
	return w, inside, err
}

// slashesMax is how many slashes an ID or a link may have before a path. Each address in a link of the earliest versions has six.
const slashesMax = 100

// splitOffPath parses a text whose end may be a path: after an ID, a link, NAME#PREFIX, OWNER/NAME or @GROUP/NAME.
func splitOffPath(text string) (names.What, string, error) {
	whole, err := names.ParseWhat(text)
	if err == nil && !whole.ID.IsZero() {
		return whole, "", nil
	}
	parts := strings.SplitN(text, "/", slashesMax)
	for n := 1; n < len(parts); n++ {
		front, frontErr := names.ParseWhat(strings.Join(parts[:n], "/"))
		if frontErr == nil && (!front.ID.IsZero() || front.Prefix != "") {
			return front, strings.Join(parts[n:], "/"), nil
		}
	}
	if err == nil || len(parts) < 3 {
		return whole, "", err
	}
	front, frontErr := names.ParseWhat(parts[0] + "/" + parts[1])
	if frontErr != nil || !hasOwner(front) {
		return whole, "", err
	}
	return front, strings.Join(parts[2:], "/"), nil
}

func isLink(w names.What) bool { return !w.ID.IsZero() && w.Name != "" }

func hasOwner(w names.What) bool { return w.Group != "" || w.Publisher != "" || w.Petname != "" }

// joinPaths ignores empty parts, and the slash with which lists print a directory.
func joinPaths(parts ...string) (names.Path, error) {
	var filled []string
	for _, part := range parts {
		if part != "" {
			filled = append(filled, strings.TrimSuffix(part, "/"))
		}
	}
	if len(filled) == 0 {
		return "", nil
	}
	return names.ParsePath(strings.Join(filled, "/"))
}
