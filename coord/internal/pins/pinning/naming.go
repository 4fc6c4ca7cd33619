package pinning

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// This file decides which name the pin of a path has, and whether it is sealed. pathname.go collects the facts.

// Rival is the reason why a repetition must not use a name.
type Rival string

const (
	NoRival     Rival = ""
	RivalPath   Rival = "path"   // another path of this device has the name
	RivalMember Rival = "member" // another present member has it
)

// Naming has the facts about a request that pins a path.
type Naming struct {
	Asked     report.PathPin   // the name is empty unless the user has given one
	Pins      []report.PathPin // that this device has of the path in the group, the latest first
	ShareName share.Name       // empty: the user has not added the path
	BaseName  share.Name       // the last component of the path

	// These fields are about the name that the path gets without them.
	Repetition     report.Repetition
	YieldsToPath   bool
	Rival          Rival
	IsRivalEarlier bool       // the rival has used the name before this path did
	FreeName       share.Name // for the case that the rival keeps the name
}

// ChooseName decides the name and the kind of a path's pin.
func ChooseName(n Naming) (report.PathPin, report.NameReason) {
	pin := report.PathPin{Name: cmp.Or(n.ShareName, n.BaseName), IsSealed: n.Asked.IsSealed}
	reason := report.NameIsDefault
	switch sealed := slices.IndexFunc(n.Pins, func(p report.PathPin) bool { return p.IsSealed }); {
	case sealed >= 0: // it wins over a later readable pin, so that members can't read a further version
		pin = n.Pins[sealed]
		reason = report.NameIsKept
	case len(n.Pins) > 0:
		pin.Name = n.Pins[0].Name
		reason = report.NameIsKept
	case pin.IsSealed: // the name of a share is public
		pin.Name = n.BaseName
	}

	yields := n.Repetition == report.FirstRepetition || (n.Repetition == report.UnsettledRepetition && n.IsRivalEarlier)
	yields = yields || (n.YieldsToPath && n.Rival == RivalPath)
	switch {
	case n.Asked.Name != "":
		return report.PathPin{Name: n.Asked.Name, IsSealed: pin.IsSealed}, report.NameIsAsked
	case n.Rival != NoRival && yields:
		return report.PathPin{Name: n.FreeName, IsSealed: pin.IsSealed}, report.NameIsOwn
	}
	return pin, reason
}

// extensionMax is the length of the longest extension that stays at the end of a name.
const extensionMax = 16

// ProposeOwnName returns the name that a repetition tries at an attempt, which counts from 1: Documents-bob, Documents-bob-2, and
// so on. alias is what this device calls itself, or "". The result reveals nothing of the path.
func ProposeOwnName(taken share.Name, isDir bool, alias string, attempt int) share.Name {
	extension := path.Ext(string(taken))
	if isDir || extension == string(taken) || len(extension) > extensionMax {
		extension = ""
	}
	stem := shortenBase(share.Name(strings.TrimSuffix(string(taken), extension)))

	switch label := makeLabel(alias); {
	case label == "":
		return share.Name(fmt.Sprintf("%s-%d%s", stem, attempt+1, extension))
	case attempt == 1:
		return share.Name(fmt.Sprintf("%s-%s%s", stem, label, extension))
	default:
		return share.Name(fmt.Sprintf("%s-%s-%d%s", stem, label, attempt, extension))
	}
}
