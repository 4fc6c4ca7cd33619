package groups

import (
	"net/http"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share/seal"
)

// PathPhrase is the path of the operation that creates a recovery phrase for clients that can't compute its keys.
const PathPhrase = "/api/v1/recovery-phrase"

// PhraseRequest is the body of POST /recovery-phrase.
type PhraseRequest struct {
	Group string `json:"group,omitempty"` // local name or ID of the group; may be left out if there is only one
	Words string `json:"words,omitempty"` // a recovery phrase that the user has already; left out: a new one is created
}

// RecoveryPhrase is a recovery phrase for sealed files. The peer stores only its public parts, and only when a
// sealed pin contains them.
type RecoveryPhrase struct {
	Words []string     `json:"words"` // the twelve words; they open all sealed files, so keep them secret
	Owner sealed.Owner `json:"owner"` // public parts of the phrase, for the first sealed pin
	File  string       `json:"file"`  // text of a recovery file, with the words and the link of the group
}

func (*RecoveryPhrase) Event() string { return "recovery_phrase" }

// createRecoveryPhrase answers POST /recovery-phrase.
func (s *Server) createRecoveryPhrase(r *http.Request, req PhraseRequest) (api.Event, error) {
	c, g, err := s.findKnownGroup(req.Group)
	if err != nil {
		return nil, err
	}
	phrase := seal.NewRecovery()
	if req.Words != "" {
		phrase, err = parsePhrase(req.Words)
		if err != nil {
			return nil, err
		}
	}
	owner, err := sealed.OwnerOf(phrase)
	if err != nil {
		return nil, err
	}
	link, err := c.Client(g.ID).Link(r.Context())
	if err != nil {
		return nil, err
	}
	return &RecoveryPhrase{Words: strings.Fields(phrase.Words()), Owner: owner, File: FormatRecoveryFile(phrase) + "group: " + link.String() + "\n"}, nil
}

func parsePhrase(words string) (seal.Recovery, error) {
	phrase, err := seal.ParseRecovery(words)
	if err != nil {
		return phrase, fault.Errorf(fault.Usage, "this is no recovery phrase for encrypted files: %s", fault.OneLine(err.Error())).OfKind("bad_phrase")
	}
	return phrase, nil
}
