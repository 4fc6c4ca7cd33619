// Package finding declares each kind of finding once, with its key, text, remedy and weight. No other package makes an
// api.Finding or an api.Obstacle.
//
// It does not decide which findings apply. A check, mostly in cli/internal/control/health, chooses a kind, and calls its
// method Report. Begin with Kind in this file. The declarations are in networks.go, device.go, folders.go and groups.go.
package finding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// The areas, which are the values of api.Finding.Check. Each has the title "check.AREA" in cli/language.
const (
	AreaLAN      = "lan"
	AreaPorts    = "ports"
	AreaDHT      = "dht"
	AreaIPFS     = "ipfs"
	AreaMainline = "mainline"
	AreaNAT      = "nat"

	AreaIdentity = "identity"
	AreaClock    = "clock"
	AreaDisk     = "disk"
	AreaDesktop  = "desktop"
	AreaDamage   = "damage"
	AreaTrust    = "trust"
	AreaCatalog  = "catalog"

	AreaShare  = "share"
	AreaReach  = "reach"
	AreaWatch  = "watch"
	AreaFollow = "follow"
	AreaSync   = "sync"
	AreaGroup  = "group"
	AreaPin    = "pin"
)

// Kind is the declaration of a finding.
type Kind struct {
	area    string
	subject string // the part of the area; empty: the check names it with About
	// key selects the translation in cli/language. Kinds for which browsers show the same text have the same key. If it is empty,
	// the finding has the key of its cause.
	key      string
	weight   api.FindingState
	untested bool
	// text and remedy are in English, for a terminal. See fill for their placeholders. If the cause has a remedy of its own,
	// that replaces remedy.
	text, remedy string

	cause Cause
}

// Cause is a problem that another part of the program has already put into words. Its text replaces the placeholder {cause}.
type Cause struct {
	Key, Text, Remedy string

	remedyParts *report.Sentence // Remedy with its values; may be nil
}

// WithRemedy returns c with a remedy that may mention devices.
func (c Cause) WithRemedy(s report.Sentence) Cause {
	if len(s) > 0 {
		c.Remedy = s.String()
		c.remedyParts = &s
	}
	return c
}

// declared has all kinds. It does not change after the variables of this package are initialized. It begins in a static array,
// so that the start of each command allocates nothing for it.
var (
	declaredArray [160]Kind
	declared      = declaredArray[:0]
)

func declare(k Kind) Kind {
	declared = append(declared, k)
	return k
}

// About returns k with a subject, which the caller has escaped.
func (k Kind) About(subject string) Kind {
	k.subject = subject
	return k
}

// Because returns k with a cause.
func (k Kind) Because(c Cause) Kind {
	k.cause = c
	return k
}

// Report returns a finding of this kind. The values are for the placeholders of its texts and their translations.
func (k Kind) Report(values share.Values) api.Finding {
	return api.Finding{
		Check:    k.area,
		Subject:  k.subject,
		State:    k.weight,
		Untested: k.untested,
		Key:      cmp.Or(k.key, k.cause.Key),
		Values:   values,
		Message:  k.fill(k.text, values),
		Remedy:   cmp.Or(k.cause.Remedy, k.fill(k.remedy, values)),
	}
}

// WordWarning returns the message and the remedy of Report as one sentence, in which the members of a group stay values.
func (k Kind) WordWarning(values share.Values) report.Sentence {
	f := k.Report(values)
	message := report.Sentencef("%s", f.Message)
	remedy := report.Sentencef("%s", f.Remedy)
	if before, after, hasMember := strings.Cut(k.text, "{member}"); hasMember {
		member := report.MentionMember(fmt.Sprint(values["member"]))
		message = report.Sentencef("%s%s%s", k.fill(before, values), member, k.fill(after, values))
	}
	if k.cause.remedyParts != nil {
		remedy = *k.cause.remedyParts
	}
	return report.Sentencef("%s; %s", message, remedy)
}

// Is reports whether f is of this kind, or of another one with the same area and key. It also works for a finding that has
// come through the API.
func (k Kind) Is(f api.Finding) bool {
	if f.Check != k.area {
		return false
	}
	if k.key != "" {
		return f.Key == k.key
	}
	return !slices.ContainsFunc(declared, func(other Kind) bool { return other.key != "" && other.Is(f) })
}

// IsAboutDamage reports whether f is about a damaged file in the data directory.
func IsAboutDamage(f api.Finding) bool {
	return f.Check == AreaDamage || f.Check == AreaTrust || GroupDamaged.Is(f)
}

// IsAboutHidden reports whether f is about a pin that leaves out hidden files. Its remedy ends with a command.
func IsAboutHidden(f api.Finding) bool {
	return PinLacksHidden.Is(f) || HomePinLacksHidden.Is(f) || OpenPinLacksHidden.Is(f)
}

// IsAboutBeingAlone reports whether f only says that no other device is known, which is normal for a first device. A cause, such
// as blocked multicast, has a finding of its own.
func IsAboutBeingAlone(f api.Finding) bool {
	return NoNeighbors.Is(f) || NoNeighborsOnLoopback.Is(f) || OnlyNearby.Is(f)
}

// IsAboutDevice reports whether f is about this device as a whole, and not about some of its shares, folders or groups.
func IsAboutDevice(f api.Finding) bool {
	return !slices.Contains([]string{AreaShare, AreaReach, AreaWatch, AreaFollow, AreaSync, AreaGroup, AreaPin}, f.Check)
}

// CountShareProblems returns the number of shares and shared files that f stands for. Call it in the process that has made f.
func CountShareProblems(f api.Finding) int64 {
	switch {
	case f.Check == AreaShare:
		n, _ := f.Values["n"].(int64) // each kind of this area has it
		return n
	case f.Check == AreaWatch, DamagedListing.Is(f):
		return 1
	}
	return 0
}

// AsObstacles returns findings about the networks in the form that the line "reach" shows.
func AsObstacles(lists ...[]api.Finding) (obstacles []api.Obstacle) {
	for _, f := range slices.Concat(lists...) {
		obstacles = append(obstacles, AsObstacle(f))
	}
	return obstacles
}

// AsObstacle is AsObstacles for one finding.
func AsObstacle(f api.Finding) api.Obstacle {
	isLocal := f.Check == AreaLAN || f.Check == AreaPorts
	return api.Obstacle{Local: isLocal, Message: f.Message, Remedy: f.Remedy, Key: f.Key, Values: f.Values}
}
