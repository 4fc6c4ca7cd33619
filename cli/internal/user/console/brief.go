package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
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
	d.Aliases = c.OwnAliases.All()
	if d.Aliases == nil {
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

// wordNote returns the text of a note, or "" if brief output leaves it out.
func (c *Console) wordNote(note *api.Note) string {
	if !c.IsBrief() || note.Parts == nil {
		return note.Message
	}
	return c.wordBriefly(*note.Parts)
}

// wordError returns the texts of an error.
func (c *Console) wordError(e *fault.Error) (message, hint string) {
	if !c.HasBriefErrors() {
		return e.Message, e.Hint
	}
	message = e.Message
	if s := e.Sentence(); !s.IsPlain() {
		message = c.wordBriefly(s)
	}
	return message, cmp.Or(e.BriefHint, e.Hint)
}

func (c *Console) wordBriefly(s report.Sentence) string {
	if c.Home == "" { // the settings were not read, so no names are known
		return human.Devices{}.WordBriefly(s)
	}
	return c.Devices().WordBriefly(s)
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

// briefDownloadLine is the line of a download for brief output.
func (c *Console) briefDownloadLine(d *api.Done, where string) string {
	line := "saved     " + where + "  " + human.ContentSize(d.Kind, d.Size, d.Files)
	if len(d.Sources) > 0 {
		line += " from " + c.Devices().NameSources(d.Sources)
	}
	if hasSavedTraffic(d) && d.BytesReceived < d.Size/2 {
		line += " (only " + human.Size(d.BytesReceived) + " had to be sent)"
	}
	switch {
	case d.Edited.Count > 0:
		return line + exceptForEdits
	case d.Unread > 0:
		return line + describeUnread(d)
	case c.verified != nil:
		*c.verified++
		return line
	case d.Extra.Count > 0:
		return line + ", every byte of them verified"
	}
	return line + ", every byte verified"
}

// describeUnread says which files of an update were verified now.
func describeUnread(d *api.Done) string {
	if d.Unread >= d.Files {
		return "; the content is " + unchangedSinceVerified
	}
	return "; " + human.Plural(int(d.Files-d.Unread), "file") + " verified, and the rest is " + unchangedSinceVerified
}

const unchangedSinceVerified = "unchanged since it was verified"
