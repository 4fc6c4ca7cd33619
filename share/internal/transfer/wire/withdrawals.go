package wire

import (
	"encoding/json"

	"github.com/libp2p/go-libp2p/core/protocol"
)

// WithdrawalsProtocol lets a peer that seeds downloads ask their publisher whether it may continue. It uses lines of JSON, like
// [MetaProtocol]. A stream has any number of requests, one at a time:
//
//	→ {"manifests":[{…},{…},{…}]}
//	← {"changes":[{"index":0},{"index":2,"scope":{"unlisted":true}}]}
//
// After a change, the publisher opens a stream to each peer that has asked, and sends {"ask_again":true}. That has no answer.
const WithdrawalsProtocol protocol.ID = "/p2pshare/withdrawals/1"

// WithdrawalsRequest is a request of [WithdrawalsProtocol].
type WithdrawalsRequest struct {
	// Manifests has the envelopes of at most MetaManifestsMax manifests that the receiver has signed. They prove that the sender
	// knows the shares, so that a guessed name reveals nothing.
	Manifests []json.RawMessage `json:"manifests,omitempty"`
	// AskAgain means that the sender has withdrawn or restricted a share.
	AskAgain bool `json:"ask_again,omitempty"`
}

// WithdrawalsAnswer has a change for each manifest that no longer holds as it was signed.
type WithdrawalsAnswer struct {
	Changes []ChangeOfTerms `json:"changes,omitempty"`
}

// ChangeOfTerms says what must happen to the copy of one share. All fields are untrusted.
type ChangeOfTerms struct {
	Index int    `json:"index"`           // in WithdrawalsRequest.Manifests
	Scope *Scope `json:"scope,omitempty"` // further restrictions of the copy; nil: it must not be served any more
}
