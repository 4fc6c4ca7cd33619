package control

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// Device is the answer of GET /device: what a user needs to recognize a peer, and to give it a petname.
type Device struct {
	Peer      peer.ID       `json:"peer"`
	Words     []string      `json:"words"`             // four words that depend only on the peer ID; users compare them with those that the peer shows for itself
	Name      string        `json:"name"`              // name that the peer gives itself; empty: unknown; untrusted text: escape it before showing
	Petname   share.Petname `json:"petname,omitempty"` // name that the user has given to the peer
	Suggested share.Petname `json:"suggested"`         // the petname, or a valid one that is unlike those of other peers; empty: the peer's name is unknown
	Self      bool          `json:"self,omitempty"`    // true: it is the peer that answers the request
	Blocked   bool          `json:"blocked,omitempty"` // true: the user has blocked the peer
}

// describeDevice answers GET /device.
func (s *contactServer) describeDevice(r *http.Request) (*Device, error) {
	trust, err := s.library.Trust()
	if err != nil {
		return nil, err
	}
	p := s.node.ID()
	if text := r.URL.Query().Get("peer"); text != "" {
		p, err = trust.ParsePublisher(text)
		if err != nil {
			return nil, err
		}
	}
	d := &Device{Peer: p, Name: truncateLabel(cmp.Or(r.URL.Query().Get("name"), s.findNeighborAlias(p))), Petname: trust.Petname(p), Self: p == s.node.ID(), Blocked: isBlocked(s.library, p)}
	d.Suggested = cmp.Or(d.Petname, aliases.SuggestPetname(trust, d.Name))
	s.mu.Lock()
	defer s.mu.Unlock()
	d.Words = share.DeviceWords(p)
	return d, nil
}

// findNeighborAlias returns the name that a peer gives itself on the local network, or its last known one, or "".
func (s *contactServer) findNeighborAlias(p peer.ID) string {
	if p == s.node.ID() {
		return s.readAlias()
	}
	for _, n := range s.node.Neighbors() {
		if n.ID == p {
			return n.Alias
		}
	}
	return s.aliases.All()[p]
}

// labelsName is the file in the data directory with the names of blocked peers and contents, as a JSON object
// by their IDs. The names are kept out of the trust book, because earlier versions could not read a trust book that has them.
const labelsName = health.LabelsFile

// labelMax is the maximum length of a label in bytes.
const labelMax = 128

func truncateLabel(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), labelMax)], "")
}

func labelKey(e TrustEntry) string {
	if e.Peer != "" {
		return e.Peer.String()
	}
	return e.ID.String()
}

// readBlockLabels returns the labels of blocks. A missing or damaged file has none.
func (s *contactServer) readBlockLabels() map[string]string {
	labels, _ := osfile.LoadJSON[map[string]string](filepath.Join(s.home, labelsName), 8*api.BodyMax)
	return labels
}

// updateBlockLabels saves the label of a block, and removes the labels of blocks that have ended.
func (s *contactServer) updateBlockLabels(changed TrustEntry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	trust, err := s.library.Trust()
	if err != nil {
		return err
	}
	old, now := s.readBlockLabels(), map[string]string{}
	for _, b := range trust.Blocks {
		key := labelKey(TrustEntry{Peer: b.Peer, ID: b.ID})
		if key == labelKey(changed) && changed.Label != "" {
			now[key] = changed.Label
		} else if old[key] != "" {
			now[key] = old[key]
		}
	}
	if maps.Equal(old, now) {
		return nil
	}
	data, err := json.Marshal(now)
	if err != nil {
		return err
	}
	return osfile.WriteFile(filepath.Join(s.home, labelsName), data)
}
