package names

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// Original has what a content ID does not say about the file or directory that was pinned. The zero value means unknown.
// Values from OriginalFile and ParseOriginal can be compared with ==.
type Original struct {
	Mode     fs.FileMode // of a file: its permission bits
	Modified time.Time   // of a file, in UTC
	Attrs    content.ID  // of a directory: ID of the list with the times and modes of its files
	Hidden   bool        // of a directory: its hidden files were included
	HasGaps  bool        // the attributes of a directory list gaps, or a file changed while it was read; see report.PinGap

	LinkedSize int64 // of a directory: the part of its size that repeats files behind symbolic links

	HiddenRule HiddenRule // of a directory: what has decided Hidden
}

// HiddenRule is the rule by which a pin has or lacks its hidden files. It is stored in place of the word "hidden". The zero value
// means that the user has asked for them, or that the pin is from release 0.7.0 or earlier.
type HiddenRule string

const (
	HiddenByDefault HiddenRule = "hidden?" // they are included, although the user has not asked for them
	HiddenUnshared  HiddenRule = "shared"  // they are left out, as in the share of the directory
	HiddenWithheld  HiddenRule = "open"    // they are left out while everyone may read the group
)

// OriginalFile describes a single file.
func OriginalFile(info fs.FileInfo) Original {
	return Original{Mode: info.Mode().Perm(), Modified: info.ModTime().UTC()}
}

const (
	originalFileFormat = "%o %d.%09d"
	originalHidden     = "hidden"
	originalLinked     = " linked="
	originalGaps       = " gaps"
)

// String returns "MODE SECONDS.NANOSECONDS" for a file, "ID" or "ID hidden" for a directory, and "" for the zero value. A
// directory with links also has "linked=BYTES" at the end. The word "gaps" comes last. A group stores at most 106 bytes.
func (o Original) String() string {
	switch {
	case o == Original{}:
		return ""
	case o.HasGaps:
		o.HasGaps = false
		return o.String() + originalGaps
	case o.LinkedSize > 0:
		return Original{Attrs: o.Attrs, Hidden: o.Hidden, HiddenRule: o.HiddenRule}.String() + originalLinked + strconv.FormatInt(o.LinkedSize, 10)
	case o.HiddenRule != "":
		return o.Attrs.String() + " " + string(o.HiddenRule)
	case o.Hidden:
		return o.Attrs.String() + " " + originalHidden
	case !o.Attrs.IsZero():
		return o.Attrs.String()
	}
	return fmt.Sprintf(originalFileFormat, uint32(o.Mode), o.Modified.Unix(), o.Modified.Nanosecond())
}

// ParseOriginal reads what String returns, and ignores further words. Any other text means unknown.
func ParseOriginal(text string) Original {
	first, rest, _ := strings.Cut(text, " ")
	hasGaps := strings.Contains(text, originalGaps)
	if id, err := content.Parse(first); err == nil {
		o := Original{Attrs: id, Hidden: strings.HasPrefix(rest, originalHidden), HasGaps: hasGaps}
		o.HiddenRule = parseHiddenRule(rest)
		if _, linked, ok := strings.Cut(text, originalLinked); ok {
			fmt.Sscan(linked, &o.LinkedSize) // after an error it is unknown
		}
		return o
	}
	var mode uint32
	var seconds, nanoseconds int64
	if _, err := fmt.Sscanf(text, originalFileFormat, &mode, &seconds, &nanoseconds); err != nil {
		return Original{}
	}
	return Original{Mode: fs.FileMode(mode).Perm(), Modified: time.Unix(seconds, nanoseconds).UTC(), HasGaps: hasGaps}
}

func parseHiddenRule(words string) HiddenRule {
	first, _, _ := strings.Cut(words, " ")
	switch rule := HiddenRule(first); rule {
	case HiddenByDefault, HiddenUnshared, HiddenWithheld:
		return rule
	}
	return ""
}
