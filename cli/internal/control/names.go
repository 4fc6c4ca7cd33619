package control

import (
	"cmp"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// NamesRequest is the body of POST /names/OP, where OP is trust, untrust, forget, block or unblock.
type NamesRequest struct {
	Who     string `json:"who,omitempty"`     // for trust and untrust: peer ID or petname of the publisher
	Petname string `json:"petname,omitempty"` // for trust: name that the user gives to the publisher
	// for trust: the only name for which the publisher is trusted; for forget: the name whose chosen
	// publisher is forgotten
	Name string `json:"name,omitempty"`
	What string `json:"what,omitempty"` // for block and unblock: peer ID, petname or content ID
	// for block: name by which the user knows the peer or content; left out: the peer's petname, or its name on
	// the local network
	Label string `json:"label,omitempty"`
	// for trust: whether the offers of the peer are accepted without asking; left out: no change
	Accept *bool `json:"accept,omitempty"`
}

// NamesChanged reports a change of the trust book, with the changed entry.
type NamesChanged struct {
	Op string `json:"op"` // trust, untrust, forget, block or unblock
	TrustEntry
}

func (*NamesChanged) Event() string { return "names" }

// TrustEntry is one line of GET /names: an entry of the trust book.
type TrustEntry struct {
	// petname: a publisher that the user has named; choice: the publisher chosen for a name; block: a blocked
	// peer or content; unread: a line that can't be read; damaged: an earlier trust book that could not be
	// read; device: a peer without a petname whose offers are accepted without asking
	Kind    string        `json:"kind"`
	Petname share.Petname `json:"petname,omitempty"` // name that the user gave to the publisher
	Name    share.Name    `json:"name,omitempty"`    // for a choice: name of the file or directory
	Peer    peer.ID       `json:"peer,omitempty"`    // the trusted publisher, or the blocked peer
	ID      content.ID    `json:"id,omitzero"`       // for a choice: ID of the content; for a block: ID of the blocked content
	Label   string        `json:"label,omitempty"`   // for a block: name of the peer or content when it was blocked; for a device: the name that it gives itself; untrusted text: escape it before showing
	// For a choice: 0 if the user trusted the publisher explicitly; 2 if the publisher had a petname when the
	// user made the choice; 3 if the publisher was unknown.
	Tier    *int      `json:"tier,omitempty"`
	Among   int       `json:"among,omitempty"`   // for a choice: number of publishers that offered the chosen content when the user made the choice
	Mixed   string    `json:"mixed,omitempty"`   // alphabets that are mixed in the name or petname, which may make it look like another one
	Like    string    `json:"like,omitempty"`    // other name or petname in the trust book that looks like this one
	Path    string    `json:"path,omitempty"`    // for an entry of the kind damaged: absolute path of the file
	Problem string    `json:"problem,omitempty"` // for an unreadable line: its text, and why it can't be read; control characters are escaped
	Since   time.Time `json:"since,omitzero"`    // time at which the entry was made

	// why the offers of the peer are accepted without asking. chosen: the user has chosen that for this peer; setting: the
	// setting inbox accepts all peers with a petname; left out: the user is asked
	Accept string `json:"accept,omitempty"`
}

// contactServer describes devices, and reads and changes the trust book. It owns the file with the labels of blocks.
type contactServer struct {
	home      string
	node      *node.Node
	library   *share.Library
	aliases   *aliases.Book
	readAlias func() string // returns the name that this peer gives itself
	log       *slog.Logger

	blocks chans.Bell // rings when the user blocks or unblocks a peer or a content ID
	mu     sync.Mutex // held while the words of a device are computed, which needs 16 MiB, and while labels are saved
}

func newContactServer(cfg Config, readAlias func() string) *contactServer {
	return &contactServer{home: cfg.Home, node: cfg.Node, library: cfg.Library, aliases: cfg.Aliases, readAlias: readAlias, log: cfg.Log}
}

func (s *contactServer) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathDevice, api.Objects(s.describeDevice)),
		api.On("GET", pathNames, api.Lists(s.listTrustEntries)).Listing("names", ""),
		api.On("POST", pathNames+"/{op}", api.Answers(s.serveTrustChange)),
	}
}

// listTrustEntries answers GET /names.
func (s *contactServer) listTrustEntries(*http.Request) ([]TrustEntry, error) {
	trust, err := s.library.Trust()
	return s.markAccepted(trust, trustEntries(trust, s.readBlockLabels())), err
}

func trustEntries(t share.Trust, labels map[string]string) []TrustEntry {
	var lines []TrustEntry
	var petnames, names share.Lookalikes
	for _, f := range t.Friends {
		e := petnameEntry(f)
		petnames.Add(string(f.Name))
		e.Like = petnames.Like(string(f.Name))
		lines = append(lines, e)
	}
	for _, c := range t.Choices {
		e := choiceEntry(c)
		names.Add(string(c.Name))
		e.Like = names.Like(string(c.Name))
		lines = append(lines, e)
	}
	for _, b := range t.Blocks {
		e := TrustEntry{Kind: "block", Peer: b.Peer, ID: b.ID, Since: b.Since}
		e.Label = cmp.Or(string(t.Petname(b.Peer)), labels[labelKey(e)])
		lines = append(lines, e)
	}
	for _, path := range t.Damaged {
		lines = append(lines, TrustEntry{Kind: "damaged", Path: path})
	}
	for _, p := range t.Problems {
		lines = append(lines, TrustEntry{Kind: "unread", Problem: p})
	}
	return lines
}

func petnameEntry(f share.Friend) TrustEntry {
	return TrustEntry{Kind: "petname", Petname: f.Name, Peer: f.Peer, Mixed: mixedScriptsText(string(f.Name)), Since: f.Since}
}

func choiceEntry(c share.Choice) TrustEntry {
	return TrustEntry{Kind: "choice", Name: c.Name, Peer: c.Publisher, ID: c.ID, Tier: &c.Tier, Among: c.Among,
		Mixed: mixedScriptsText(string(c.Name)), Since: c.Since}
}

func mixedScriptsText(name string) string { return strings.Join(share.MixedScripts(name), ", ") }

// findLookalikeInBook returns another petname or name in the trust book that looks like the one in e, or "".
func findLookalikeInBook(t share.Trust, e TrustEntry) string {
	if e.Kind == "choice" {
		return t.Lookalikes().Like(string(e.Name))
	}
	var petnames share.Lookalikes
	for _, f := range t.Friends {
		petnames.Add(string(f.Name))
	}
	return petnames.Like(string(e.Petname))
}

// serveTrustChange answers POST /names/OP.
func (s *contactServer) serveTrustChange(r *http.Request, req NamesRequest) (api.Event, error) {
	op := r.PathValue("op")
	entry, err := s.changeTrustBook(op, req)
	if err != nil {
		return nil, err
	}
	if trust, err := s.library.Trust(); err == nil && op == "trust" {
		entry.Like = findLookalikeInBook(trust, entry)
	}
	return &NamesChanged{Op: op, TrustEntry: entry}, nil
}

func (s *contactServer) changeTrustBook(op string, req NamesRequest) (entry TrustEntry, err error) {
	switch op {
	case "trust", "untrust":
		return s.trustOrUntrust(op, req)
	case "forget":
		name, err := share.ParseName(req.Name)
		if err == nil {
			err = s.library.Forget(name)
		}
		return TrustEntry{Kind: "choice", Name: name}, err
	case "block", "unblock":
		return s.blockOrUnblock(op, req)
	}
	return entry, fault.Errorf(fault.Usage, "unknown op %q", share.Escape(op))
}

func (s *contactServer) blockOrUnblock(op string, req NamesRequest) (entry TrustEntry, err error) {
	p, id, err := s.library.ParseBlocked(req.What)
	if err != nil {
		return entry, err
	}
	entry = TrustEntry{Kind: "block", Peer: p, ID: id}
	change := s.library.Unblock
	if op == "block" {
		trust, _ := s.library.Trust() // Block reports the error
		entry.Label = truncateLabel(cmp.Or(req.Label, string(trust.Petname(p)), s.findNeighborAlias(p)))
		change = s.library.Block
	}
	err = change(p, id)
	s.blocks.Ring()
	if err != nil {
		return entry, err
	}
	if err := s.updateBlockLabels(entry); err != nil { // the block works without its label
		s.log.Warn("saving the name of a block failed", "err", err)
	}
	return entry, nil
}

func isBlocked(library *share.Library, p peer.ID) bool {
	trust, err := library.Trust()
	return err == nil && slices.ContainsFunc(trust.Blocks, func(b share.Blocked) bool { return b.Peer == p })
}

func (s *contactServer) trustOrUntrust(op string, req NamesRequest) (entry TrustEntry, err error) {
	p, err := s.library.ParsePublisher(req.Who)
	if err != nil {
		return entry, err
	}
	switch {
	case op == "untrust":
		return TrustEntry{Kind: "petname", Peer: p}, s.library.Untrust(p)
	case req.Accept != nil && req.Name == "":
		return s.setAccepting(p, req)
	case req.Petname != "":
		petname, err := share.ParsePetname(req.Petname)
		if err != nil {
			return entry, err
		}
		f, err := s.library.TrustPeer(p, petname)
		return petnameEntry(f), err
	}
	name, err := share.ParseName(req.Name)
	if err != nil {
		return entry, err
	}
	c, err := s.library.TrustName(name, p)
	return choiceEntry(c), err
}
