package control

import (
	"errors"
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

// TypedRequest is the body of POST /typed. It is no query, because the text may be secret.
type TypedRequest struct {
	Text string `json:"text,omitempty"` // what the user has typed or pasted in order to receive something
}

// Typed is the answer of POST /typed.
type Typed struct {
	IsCode bool `json:"is_code"` // true: the text is for POST /receive, which reports its slips; false: for POST /transfers or GET /find
}

func (*Typed) Event() string { return "typed" }

// judgeTyped answers POST /typed. It asks no other peer.
func judgeTyped(_ *http.Request, req TypedRequest) (api.Event, error) {
	return &Typed{IsCode: errors.Is(share.CheckSearchable(req.Text), share.ErrIsCode)}, nil
}
