package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/aliases"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// IsBrief reports whether a person reads the results, and has not asked for details with -v. Devices then have names, and
// IDs are short. Otherwise the lines have the form that scripts know.
func (c *Console) IsBrief() bool { return c.isOutTerminal && !c.JSON && c.Verbose == 0 }

// HasBriefErrors is IsBrief for errors. A file that receives them gets the lines that scripts know.
func (c *Console) HasBriefErrors() bool { return c.IsBrief() && IsTerminal(c.IO.Err) }

// Detail returns a part of a result that brief output leaves out.
func (c *Console) Detail(format string, args ...any) string {
	if c.IsBrief() {
		return ""
	}
	return c.outStyle.Dim(fmt.Sprintf(format, args...))
}

// FormatID returns a content ID for a result.
func (c *Console) FormatID(id content.ID) string {
	if c.IsBrief() {
		return c.outStyle.Dim(id.Short())
	}
	return c.outStyle.Dim(id.String())
}

// Devices reads the names of devices. Call it after the settings were read.
func (c *Console) Devices() human.Devices {
	d := human.Devices{Trust: share.ReadTrust(c.Home), Self: c.Self, Brief: c.IsBrief()}
	if d.Aliases = c.OwnAliases.All(); d.Aliases == nil {
		d.Aliases = aliases.Read(c.Home)
	}
	return d
}

// ExpandDevice returns the peer ID for the alias or the short ID of a known device, and other text unchanged. Others can
// imitate both, so it does this only for a person, who is told which device was assumed.
func (c *Console) ExpandDevice(text string) (string, error) {
	if !c.IsInteractive() {
		return text, nil
	}
	d := c.Devices()
	if _, _, err := d.ParseBlocked(text); err == nil { // a peer ID, a petname or a content ID
		return text, nil
	}
	p, err := d.Find(text, slices.Sorted(maps.Keys(d.Aliases)))
	if p == "" {
		return text, err
	}
	c.PrintNote("any device can pose as %q; this one is %s", text, p)
	return p.String(), nil
}

// shortenNote adapts a note of a download to brief output, or returns "" to leave it out.
// The peer that writes the note does not know who reads it.
func (c *Console) shortenNote(text string) string {
	if !c.IsBrief() {
		return text
	}
	if strings.HasPrefix(text, "named by group ") {
		return logIndexPattern().ReplaceAllString(text, "")
	}
	if strings.HasPrefix(text, "unverified name: claimed by 1 publisher") {
		return "" // the result names the device, in the quotes of a stranger
	}
	return c.shortenIDs(text)
}

// shortenIDs replaces the IDs of known devices by their names, and shortens content IDs. It leaves commands as they are.
func (c *Console) shortenIDs(text string) string {
	hasID := strings.Contains(text, "12D3KooW") || strings.Contains(text, "b3:")
	if !hasID || c.Home == "" {
		return text
	}
	devices, words := c.Devices(), strings.Split(text, " ")
	known := slices.Collect(maps.Keys(devices.Aliases))
	for i, word := range words {
		if word == "p2pshare" {
			break
		}
		bare := strings.TrimRight(word, ",:;")
		name := bare
		if id, err := content.Parse(bare); err == nil && strings.HasPrefix(bare, "b3:") {
			name = id.Short()
		} else if p, err := share.ParsePeerID(bare); err == nil {
			name = devices.PeerWithID(p, "")
		} else if strings.HasSuffix(bare, "…") {
			if p, _ := devices.Find(bare, known); p != "" { // an ID that fits several devices stays
				name = devices.Peer(p, "")
			}
		}
		words[i] = name + word[len(bare):]
	}
	return strings.Join(words, " ")
}

// shortenError adapts an error to brief output. A search of only the local network gets one cause and one remedy, in place of
// the ways to search farther.
func (c *Console) shortenError(e *fault.Error) *fault.Error {
	short := *e
	short.Message = c.shortenIDs(e.Message)
	short.Hint = strings.Replace(e.Hint, "; or name another device that has it with --peer", "", 1)
	cause, isOnlyLocal := strings.CutSuffix(short.Message, ", and no bootstrap peer is configured: not found")
	if !isOnlyLocal {
		return &short
	}
	remedy := "p2pshare lan lists what is shared here; for other networks, see p2pshare help networks"
	for hint := range strings.SplitSeq(e.Hint, "\n") {
		switch {
		case hint == "", strings.HasPrefix(hint, "name a bootstrap peer"), strings.HasPrefix(hint, "only this network was searched"):
		case strings.HasPrefix(hint, "no other device was seen on this network"):
			remedy = "no other device was seen; if one is running here, p2pshare doctor looks for the cause; for other networks, see p2pshare help networks"
		default:
			short.Message, short.Hint = cause, hint
			return &short
		}
	}
	short.Message, short.Hint = cause, remedy
	return &short
}

// SumUpVerified leaves "every byte verified" out of the brief lines of the following downloads. The result says it once for all.
func (c *Console) SumUpVerified() (printSum func()) {
	c.verified = new(int)
	return func() {
		if *c.verified > 0 {
			c.PrintInfo("verified  every byte that was saved")
		}
		c.verified = nil
	}
}

var (
	logIndexPattern = compileLater(`,? at log index \d+`)
	peersPattern    = compileLater(`^(\d+) peer`)
)

// briefDownloadLine is the line of a download for brief output.
func (c *Console) briefDownloadLine(d *api.Done, where string) string {
	from := human.Sources(d.Sources)
	if devices := c.Devices(); len(d.Sources) == 1 && devices.HasName(d.Sources[0].Peer) {
		from = strings.Replace(from, "1 peer", devices.Peer(d.Sources[0].Peer, ""), 1)
	}
	from = peersPattern().ReplaceAllString(from, "$1 device")
	line := "saved     " + where + "  " + human.ContentSize(d.Kind, d.Size, d.Files)
	if len(d.Sources) > 0 {
		line += " from " + from
	}
	if hasSavedTraffic(d) && d.BytesReceived < d.Size/2 {
		line += " (only " + human.Size(d.BytesReceived) + " had to be sent)"
	}
	switch {
	case d.Edited.Count > 0:
		return line + exceptForEdits
	case c.verified != nil:
		*c.verified++
		return line
	case d.Extra.Count > 0:
		return line + ", every byte of them verified"
	}
	return line + ", every byte verified"
}
