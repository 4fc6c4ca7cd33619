package words

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// refusals has the error for each kind of secret, and nil for an ordinary text.
var refusals = map[names.Secret]error{
	names.SecretCode:       report.ErrIsCode,
	names.SecretCodePart:   report.ErrMayBeCode,
	names.SecretCodeWords:  report.ErrMayBeCode,
	names.SecretLink:       report.ErrIsLink,
	names.SecretPhrase:     report.ErrIsSecret,
	names.SecretKey:        report.ErrIsSecret,
	names.SecretInvitation: report.ErrIsInvitation,
	names.SecretGroupLink:  report.ErrIsGroupLink,
}

// CheckSearchable implements the function of that name in package share.
func CheckSearchable(text string) error {
	secret := names.FindSecret(text)
	if secret == names.SecretLink {
		return cmp.Or(refuseWebAddress(text), refusals[secret])
	}
	return refusals[secret]
}

func isSecretError(err error) bool {
	return errors.Is(err, report.ErrIsCode) || errors.Is(err, report.ErrIsSecret)
}

// hasOwnName reports whether a share of this peer has the text as its name, which is then no secret.
func (in *Interpreter) hasOwnName(text string) bool {
	w, err := names.ParseLiteral(text)
	if err != nil {
		return false
	}
	records, _ := in.Catalog.ByName(w.Name.Digest()) // none after an error
	return len(records) > 0
}

// checkSearchable refuses a name that may be secret, unless it is known as a name. Reading the lists of other peers tells
// them nothing about the text.
func (q *inquiry) checkSearchable(ctx context.Context, m report.Meaning) error {
	w := m.What
	refusal := refusals[names.FindSecret(string(m.What.Name))]
	if refusal == nil || w.Group != "" { // only the group is asked for its names
		return nil
	}
	trust, err := q.Book.View()
	if err != nil {
		return err
	}
	if _, wasDownloaded := trust.Choice(w.Name); wasDownloaded {
		return nil
	}
	if owner, err := trust.Meant(w); err == nil && owner.Publisher != "" {
		q.options.Peers = append(slices.Clip(q.options.Peers), peer.AddrInfo{ID: owner.Publisher})
	}
	if q.isNameKnown(ctx, func(name names.Name) bool { return name.Lookup() == w.Name.Lookup() }) {
		return nil
	}
	return q.qualifyRefusal(refusal)
}

// qualifyRefusal returns another message for a text that may be a name in the unread part of a list.
func (q *inquiry) qualifyRefusal(refusal error) error {
	if refusal != report.ErrMayBeCode || q.lists == nil || len(q.lists.longer) == 0 {
		return refusal
	}
	text := "that may be a part of a code or a key, so it is not searched for, and %s has listed only some of its shares"
	return unreadListError{report.Errorf(text, q.lists.longer[0].ID)}
}

// unreadListError matches report.ErrMayBeCode, but does not claim that no device lists the name.
type unreadListError struct{ error }

func (e unreadListError) Is(target error) bool { return target == report.ErrMayBeCode }

func (e unreadListError) Unwrap() error { return e.error }

// CheckQuery refuses a search whose words may be secret, unless a known name has all of them.
func (in *Interpreter) CheckQuery(ctx context.Context, query names.Query, peers []peer.AddrInfo) error {
	if slices.ContainsFunc(slices.Concat(query.Words, query.Texts), in.isKeyInHex) {
		return report.ErrIsSecret
	}
	q := &inquiry{Interpreter: in, options: Options{Peers: peers}}
	hasAllWords := func(name names.Name) bool { return names.Query{Words: query.Words}.Match(name, 0) }
	if query.Secret.MayBeName() && q.isNameKnown(ctx, hasAllWords) {
		return nil
	}
	return q.qualifyRefusal(refusals[query.Secret])
}

func (in *Interpreter) isKeyInHex(word string) bool {
	key, err := hex.DecodeString(strings.TrimSpace(word))
	return err == nil && len(key) == 32 && in.IsKey([32]byte(key))
}

// isNameKnown reports whether this peer, one of its groups or a list of another peer has a matching name.
func (q *inquiry) isNameKnown(ctx context.Context, matches func(names.Name) bool) bool {
	isMatch := func(s listedShare) bool { return matches(s.Name) }
	return len(q.findHere(ctx, isMatch)) > 0 || len(q.findInLists(ctx, q.listOthers(ctx), isMatch)) > 0
}
