package groups

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share/seal"
)

// FormatRecoveryFile returns the content of a recovery file. A line with the link of each group follows it.
func FormatRecoveryFile(r seal.Recovery) string {
	return fmt.Sprintf(`Recovery phrase for encrypted files of p2pshare. It opens all of them, so keep
this file secret, and away from the devices that it is for. On a new device:

  p2pshare group restore --sealed --key FILE -o DIR

If your devices use a bootstrap peer or a closed network, first type its line on
the new device. "p2pshare bootstrap --line" prints that on the bootstrap peer.
Without one, copy the setting network_key from config.toml of any member.

words: %s
`, r.Words())
}

// groupLinks finds the links of groups in a recovery file, with their labels.
var groupLinks = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?:group:\s*)?(p2pshare-group-\S+)`) })

// SplitRecoveryFile returns the words and the links of a recovery file. The words may stand before the links, or below.
func SplitRecoveryFile(text string) (words string, links []string) {
	for _, found := range groupLinks().FindAllStringSubmatch(text, -1) {
		links = append(links, found[1])
	}
	if _, after, ok := strings.Cut(text, "words:"); ok {
		text = after
	}
	for _, part := range groupLinks().Split(text, -1) {
		words = strings.TrimSpace(part)
		if words != "" {
			break
		}
	}
	return words, links
}

// ReplaceGroupLink replaces the link of a group in the text of a recovery file, because the members that the old link names
// may have left. found is false if the text has no link of this group.
func ReplaceGroupLink(old string, group coord.GroupID, link string) (now string, found bool) {
	now = groupLinks().ReplaceAllStringFunc(old, func(part string) string {
		at := strings.Index(part, "p2pshare-group-")
		if l, err := coord.ParseLink(part[at:]); err != nil || l.Group != group {
			return part
		}
		found = true
		return part[:at] + link
	})
	return now, found
}
