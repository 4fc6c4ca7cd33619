package pinning

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// A version that must outlast its name gets a second name. For the group, that is an ordinary pin, so members of all versions
// of the program keep and repair it. The name itself says what it is for, because the group's state has no field for that:
//
//	Documents.kept-ann-3f9a1c        the last version of a device; the digits are from a hash of its peer ID
//	Documents.kept-annfirst-80c2d4   the first version of a device, after the name was unpinned; the digits are from another hash
//	Documents.path-7be204            the last version from one path of a device; see Origins
//	Documents.before-loss            made only by release 0.3.0, when most files were gone; also with -2 or -3

const (
	lossNamesMax = 3
	baseBytesMax = 200 // leaves room for the suffix
	labelMax     = 12
)

var (
	secondNamePattern = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(.+)\.(?:kept-(?:[a-z0-9]+-)?([0-9a-f]{6})|path-[0-9a-f]{6}|before-loss(?:-[23])?)$`)
	})
	notInLabel = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^a-z0-9]`) })
)

// SecondName is a parsed second name.
type SecondName struct {
	base share.Name // the main name, shortened if it is long
	tag  string     // of the device; empty for the other kinds
}

// NameKept returns the second name for the last version of a device. alias is what the device calls itself, or "".
func NameKept(name share.Name, device report.Peer, alias string) share.Name {
	label := makeLabel(alias)
	if label != "" {
		label += "-"
	}
	return keptPrefix(name) + share.Name(label+makeTag(string(device)))
}

// NameFirst returns a second name for the first version of a device. n counts from 1, because each history of a name has its own.
// The tag is not that of NameKept, so that no release replaces this version by a later one.
func NameFirst(name share.Name, device report.Peer, alias string, n int) share.Name {
	label := makeLabel(alias) + "first"
	if n > 1 {
		label += strconv.Itoa(n)
	}
	return keptPrefix(name) + share.Name(label+"-"+makeFirstTag(device))
}

// makeLabel returns the form that an alias has within a name. It may be empty.
func makeLabel(alias string) string {
	label := notInLabel().ReplaceAllString(strings.ToLower(alias), "")
	return label[:min(len(label), labelMax)]
}

func makeFirstTag(device report.Peer) string { return makeTag("first " + string(device)) }

// keptPrefix returns the beginning of all results of NameKept for a name.
func keptPrefix(name share.Name) share.Name { return shortenBase(name) + ".kept-" }

// ListLossNames returns the second names that release 0.3.0 has given to the versions before a loss.
func ListLossNames(name share.Name) []share.Name {
	names := []share.Name{shortenBase(name) + ".before-loss"}
	for n := 2; n <= lossNamesMax; n++ {
		names = append(names, share.Name(fmt.Sprintf("%s-%d", names[0], n)))
	}
	return names
}

// shortenBase returns a result of more than baseBytesMax bytes only for a name that it has shortened.
func shortenBase(name share.Name) share.Name {
	if len(name) <= baseBytesMax {
		return name
	}
	return share.Name(strings.ToValidUTF8(string(name[:baseBytesMax]), "") + "-" + makeTag(name.Lookup()))
}

func makeTag(text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", sum[:3])
}

// ParseSecondName returns false for an ordinary name.
func ParseSecondName(name string) (_ SecondName, ok bool) {
	mayMatch := strings.Contains(name, ".kept-") || strings.Contains(name, ".path-") || strings.Contains(name, ".before-loss")
	if !mayMatch { // the pattern is too slow for each name of a long list
		return SecondName{}, false
	}
	match := secondNamePattern().FindStringSubmatch(name)
	if match == nil {
		return SecondName{}, false
	}
	return SecondName{share.Name(match[1]), match[2]}, true
}

// IsSecondName reports whether a name has the form of a second one.
func IsSecondName(name string) bool {
	_, ok := ParseSecondName(name)
	return ok
}

// MainName returns false if the second name has only the beginning of it.
func (n SecondName) MainName() (_ share.Name, ok bool) {
	return n.base, n.base != "" && len(n.base) <= baseBytesMax
}

// IsKept reports whether it is the name of some device's first or last version.
func (n SecondName) IsKept() bool { return n.tag != "" }

// IsKeptFor reports whether it is the name of this device's last version.
func (n SecondName) IsKeptFor(device report.Peer) bool { return n.tag == makeTag(string(device)) }

// IsFirstOf reports whether it is the name of this device's first version.
func (n SecondName) IsFirstOf(device report.Peer) bool { return n.tag == makeFirstTag(device) }

// IsOwnedBy reports whether it is the name of this device's first or last version.
func (n SecondName) IsOwnedBy(device report.Peer) bool {
	return n.IsKeptFor(device) || n.IsFirstOf(device)
}

// BelongsTo reports whether it is a second name of name.
func (n SecondName) BelongsTo(name share.Name) bool {
	return n.base.Lookup() == shortenBase(name).Lookup()
}

// IsSealed reports whether a name in a group is that of a sealed content, or a second name of one.
func IsSealed(name string) bool {
	if !strings.HasPrefix(name, seal.PinPrefix) {
		return false
	}
	if second, ok := ParseSecondName(name); ok {
		name = string(second.base)
	}
	return len(name) == len(seal.PinPrefix)+26
}
