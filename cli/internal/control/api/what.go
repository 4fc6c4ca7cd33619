package api

import (
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// ParseWhat is share.ParseTyped for a text without a path inside.
func ParseWhat(what string, literal bool) (share.What, error) {
	m, err := share.ParseTyped(what, share.InterpretOptions{Literal: literal})
	switch {
	case errors.Is(err, share.ErrIsCode):
		return share.What{}, ErrCode
	case m.Inside != "":
		return share.What{}, WholeShareError(m)
	}
	m.What.Newest = false
	return m.What, err
}

// AsLocalPath returns share.InterpretOptions.AsLocalPath for the fields "what" and "path" of a request.
func AsLocalPath(what, path string) string {
	if filepath.IsAbs(what) {
		return what
	}
	return path
}

// WholeShareError is the error of an operation that takes no path inside a folder.
func WholeShareError(m share.Meaning) error {
	folder := m.What.String()
	return fault.Errorf(fault.Usage, "%q is only a part of the shared folder %q", share.Escape(string(m.Inside)), share.Escape(folder)).
		WithHint("name the whole folder, or download that part with p2pshare get").OfKind("bad_what")
}

// SplitOffPath splits PATH from the end of DEVICE/NAME/PATH, @GROUP/NAME/PATH, ID/PATH or LINK/PATH. It returns any other text
// unchanged.
func SplitOffPath(text string) (what, inside string) {
	m, _ := share.ParseTyped(text, share.InterpretOptions{}) // zero after an error
	if m.Inside == "" {
		return text, ""
	}
	parts := strings.Split(strings.TrimSuffix(text, "/"), "/")
	front := len(parts) - strings.Count(string(m.Inside), "/") - 1
	return strings.Join(parts[:front], "/"), strings.Join(parts[front:], "/")
}

// CheckSearchable refuses a text that is certainly secret; see share.CheckSearchable.
func CheckSearchable(text string) error {
	switch err := share.CheckSearchable(text); {
	case err == nil || errors.Is(err, share.ErrMayBeCode):
		return nil
	case errors.Is(err, share.ErrIsCode):
		return ErrCode
	default:
		return fault.Of(err)
	}
}

// ErrCode is share.ErrIsCode as the API reports it.
var ErrCode = fault.Of(share.ErrIsCode)

// FindGroupWord returns the invitation or group link in text, the subcommand of p2pshare group that takes it, and the
// error for other commands. The error is nil if there is none.
func FindGroupWord(text string) (word, command string, refusal *fault.Error) {
	switch names.FindSecret(text) {
	case names.SecretInvitation:
		return share.PastedWord(text, names.InvitationPrefix), "join", fault.Of(share.ErrIsInvitation)
	case names.SecretGroupLink:
		return share.PastedWord(text, names.GroupLinkPrefix), "follow", fault.Of(share.ErrIsGroupLink)
	}
	return "", "", nil
}

// SelectByTime returns the request for the version that a pinned name had at a time. The zero time changes nothing.
func SelectByTime(what share.What, at time.Time) (share.What, error) {
	if !at.IsZero() && !what.ID.IsZero() {
		return what, fault.Errorf(fault.Usage, "an ID or a link has one version, so a time makes no sense").WithHint("name a pin, as in @GROUP/NAME")
	}
	what.At = at
	return what, nil
}
