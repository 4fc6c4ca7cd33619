package grouping

import (
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
)

const nasID = "12D3KooWGao1MmQGD67A1z3MZaVSuWeHeCZvw4gxmRHKkXhj76C5"

// knowNAS returns the names of a terminal that knows one member, and that member's name.
func knowNAS(t *testing.T) (memberNames, string) {
	nas, err := peer.Decode(nasID)
	if err != nil {
		t.Fatal(err)
	}
	devices := human.Devices{Brief: true, Aliases: map[peer.ID]string{nas: "nas"}}
	return memberNames{Devices: devices}, devices.Name(nas)
}

func TestLogNamesOnlyMembers(t *testing.T) {
	names, nas := knowNAS(t)
	for _, c := range []struct{ what, subject, want string }{
		{"join", nasID, nas},
		{"grant", "admin " + nasID, "admin " + nas},
		{"away", "back " + nasID + " and 2 more", "back " + nas + " and 2 more"},
		{"grant", "", "-"},
		{"pin", "logs of " + nasID, "logs of " + nasID},
	} {
		_, cells := formatChange(groups.ChangeLine{What: c.what, Subject: c.subject}, names)
		if got, want := cells[3], c.what+" "+c.want; got != want {
			t.Errorf("the log shows %q, want %q", got, want)
		}
	}
}

func TestRemedyNamesTheMemberOnlyInATerminal(t *testing.T) {
	names, nas := knowNAS(t)
	remedy, _ := coord.SuggestRemedy(coord.Pin{}, coord.PinHealth{DiskFull: nasID}, false)
	var pin groups.PinLine
	pin.Remedy = pin.Sentences.Add(remedy)
	for name, c := range map[string]struct{ got, want string }{
		"a terminal":      {pinLine(pin, names), nas},
		"a pipe":          {pinLine(pin, memberNames{}), nasID},
		"an older daemon": {pinLine(groups.PinLine{Remedy: pin.Remedy}, names), nasID},
	} {
		if !strings.Contains(c.got, "on the disk of "+c.want+" (") {
			t.Errorf("%s: %q, want the disk of %s", name, c.got, c.want)
		}
	}
}
