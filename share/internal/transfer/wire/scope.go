package wire

import (
	"errors"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Scope is a report.Scope on the wire. Its field To is a string, because it is untrusted and must be checked
// before decoding.
type Scope struct {
	LANOnly  bool   `json:"lan_only,omitempty"`
	Unlisted bool   `json:"unlisted,omitempty"`
	To       string `json:"to,omitempty"`
	// ByLink is true if the name alone must not open a copy. To is then set only so that a peer that does not know ByLink
	// serves its copy to nobody.
	ByLink bool `json:"by_link,omitempty"`
	// Area is set if the share stays in some local networks: areaHere or areaElsewhere. LANOnly is then true as well,
	// so that a peer that knows only that field stays within the limit.
	Area string `json:"area,omitempty"`
	// Asker is the IP address of the asker in that network, if the sender knows it.
	Asker string `json:"asker,omitempty"`
	// Extensible is true if LANOnly is set only because of Area.
	Extensible bool `json:"extensible,omitempty"`
	// EndsIn is the number of seconds until the share expires; 0: never. It is no time, because clocks differ.
	EndsIn int64 `json:"ends_in,omitempty"`
}

// Values of Scope.Area.
const (
	areaHere      = "here"      // the asker is on one of the share's networks
	areaElsewhere = "elsewhere" // it is not; unknown values mean the same
)

// endsInMax is a hundred years. It keeps Scope.EndsIn within a time.Duration.
const endsInMax = 100 * 365 * 24 * 60 * 60

// ScopeOf converts a report.Scope for the peer that asked. That peer does not learn who else may download the share. The
// result is nil for nil, which means unknown.
func ScopeOf(c *report.Scope, asker peer.ID) *Scope {
	if c == nil {
		return nil
	}

	t := &Scope{LANOnly: c.LANOnly, Unlisted: c.Unlisted, ByLink: c.ByLink && c.To == ""}
	if c.To != "" || c.ByLink {
		t.To = asker.String()
	}

	if area := c.Bounds.Area; !area.IsZero() {
		t.Area = areaElsewhere
		t.LANOnly = true
		t.Extensible = !c.LANOnly
		if addr, ok := area.Around(); ok {
			text, _ := addr.MarshalText() // it never fails, and is empty for the zero address
			t.Area, t.Asker = areaHere, string(text)
		}
	}

	if until := c.Bounds.Until; !until.IsZero() {
		t.EndsIn = max(1, int64(time.Until(until)/time.Second))
	}
	return t
}

// Parse returns the report.Scope for t.
func (t *Scope) Parse() (*report.Scope, error) {
	if t == nil {
		return nil, nil
	}

	c := &report.Scope{LANOnly: t.LANOnly, Unlisted: t.Unlisted, ByLink: t.ByLink, Bounds: t.parseBounds()}
	if t.Extensible && t.Area != "" {
		c.LANOnly = false
	}

	if t.To == "" {
		return c, nil
	}
	var err error
	c.To, err = names.DecodePeerID(t.To)
	if err != nil {
		return nil, errors.New("invalid peer ID in the scope")
	}
	if t.ByLink {
		c.To = ""
	}
	return c, nil
}

func (t *Scope) parseBounds() (b report.Bounds) {
	switch t.Area {
	case "":
	case areaHere:
		addr, _ := netip.ParseAddr(t.Asker) // zero after an error
		b.Area = report.AreaAround(addr.WithZone(""))
	default:
		b.Area = report.AreaElsewhere
	}

	if t.EndsIn != 0 {
		left := time.Duration(min(max(t.EndsIn, 0), endsInMax)) * time.Second
		b.Until = time.Now().Add(left).UTC().Truncate(time.Second)
	}
	return b
}
