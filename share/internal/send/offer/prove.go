package offer

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/internal/send/cpace"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// CodeProtocol is the protocol by which a receiver proves that it knows a code.
const CodeProtocol protocol.ID = "/p2pshare/code/1"

// Reasons why a sender refuses a code. Any peer can pretend to have the offer and refuse the code, so a
// receiver also asks other peers.
var (
	errNoCode      = errors.New("there is no such code here")
	errCodeUsed    = report.WithKey(errors.New("the code has been used"), "code.used", nil)
	ErrCodeExpired = report.WithKey(errors.New("the code has expired"), "code.expired", nil)
	ErrCodeTries   = report.WithKey(errors.New("there were too many wrong tries"), "code.locked", nil)
	ErrCodeBusy    = report.WithKey(errors.New("another device is using this code now: it works again if that stops"), "code.busy", nil)
	// errCodeEarly: the peer will have the files of a sealed offer. It also matches errNoCode.
	errCodeEarly = report.WithKey(fmt.Errorf("%w: its files are still arriving", errNoCode), "code.early", nil)
)

// wrongWordsError is returned if the two sides have different words.
type wrongWordsError struct {
	Left int // number of wrong codes that are still allowed, according to the sender
}

func (e *wrongWordsError) Error() string { return "the words of the code are wrong" }

var (
	// errImpostor is returned by Prove if the other peer accepts the receiver's proof, but can't prove that
	// it knows the words itself.
	errImpostor = report.WithKey(errors.New("the device that answers to the code does not know its words"), "code.impostor", nil)
	// errMalformed is matched by the errors for an invalid or unexpected line.
	errMalformed = errors.New("malformed exchange of a code")
)

// Prove runs the receiver's side of the protocol. The other peer claims to have the offer with the number of
// the code c. Both peers prove to each other that they know the words of c. The caller reads the rest of the
// stream from the returned reader, which may have buffered some of it. The caller sets deadlines on s, and
// resets s after an error. The error is one of the refusals above, a *wrongWordsError, errImpostor,
// errMalformed, or an error of s. Prove reads its nonce and then its secret from random, and then another secret
// if the sender does not accept a share in the first line.
func Prove(s io.ReadWriter, c names.Code, self, remote peer.ID, random io.Reader) (*bufio.Reader, error) {
	nonce := make([]byte, nonceLen)
	if _, err := io.ReadFull(random, nonce); err != nil {
		return nil, err
	}
	t := newCodeStream(s)
	x, err := cpace.Initiate(makeCPaceInputs(c, self, remote, nonce, nil), random)
	if err != nil {
		return nil, err
	}
	told, err := t.askSender(line{Number: c.Number, Nonce: nonce, Share: x.Share()})
	if err != nil {
		return nil, err
	}
	if len(told.Share) == 0 { // the sender ignores the share in the first line, and has sent a nonce
		if len(told.Nonce) != nonceLen {
			return nil, fmt.Errorf("%w: no nonce", errMalformed)
		}
		x, err = cpace.Initiate(makeCPaceInputs(c, self, remote, nonce, told.Nonce), random)
		if err != nil {
			return nil, err
		}
		told, err = t.askSender(line{Share: x.Share()})
		if err != nil {
			return nil, err
		}
	}
	keys, err := x.Finish(told.Share)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	told, err = t.askSender(line{Confirm: keys.Confirmation()})
	if err != nil {
		return nil, err
	}
	if !keys.Confirms(told.Confirm) {
		return nil, errImpostor
	}
	return t.r, nil
}

// askSender is like exchangeLines, but returns a refusal by the sender as an error.
func (t codeStream) askSender(l line) (line, error) {
	told, err := t.exchangeLines(l)
	return told, cmp.Or(err, told.parseRefusal())
}

// CodeCheck has what a sender needs to check a receiver that has sent the number of a code.
type CodeCheck struct {
	Words string // the secret words of the code

	// Judge is called once for each confirmation that a receiver sends. The argument right is true if the
	// receiver knows the words. Judge counts the wrong confirmations and returns how many more are allowed.
	// If it returns a refusal, one of the errors above, the receiver gets the refusal instead of the result.
	// Therefore, receivers that try at the same time learn no more than receivers that try one after the
	// other, and a code for one receiver works only for one of them at a time. Judge must be safe for
	// concurrent use.
	Judge func(right bool) (left int, refusal error)
}

// AuthenticateReceiver lets the other peer prove that it knows the words of a code of this peer. Then this peer proves the same.
// The function open returns the CodeCheck for the number at the beginning of a code, or one of the refusals above. The caller
// reads the rest of the stream from the returned reader. The caller sets deadlines on s, and closes s after an error. The error
// is the refusal that was sent, a *wrongWordsError, errMalformed, or an error of s. If s fails, CodeCheck.Judge may already have
// accepted the receiver, although the receiver did not get the answer and has to try again. AuthenticateReceiver reads its secret
// from random. If the receiver's first line has no share, it reads a nonce before the secret.
func AuthenticateReceiver(s io.ReadWriter, open func(number string) (CodeCheck, error), self, remote peer.ID, random io.Reader) (*bufio.Reader, error) {
	t := newCodeStream(s)
	asked, err := t.readLine()
	if err != nil {
		return nil, err
	}
	if len(asked.Nonce) != nonceLen {
		return nil, fmt.Errorf("%w: no nonce", errMalformed)
	}
	o, refusal := open(asked.Number)
	if refusal != nil {
		return nil, errors.Join(refusal, t.writeLine(encodeRefusal(refusal)))
	}
	var nonce []byte
	told := asked
	if len(asked.Share) == 0 { // the receiver sends its share after this side's nonce
		nonce = make([]byte, nonceLen)
		if _, err := io.ReadFull(random, nonce); err != nil {
			return nil, err
		}
		told, err = t.exchangeLines(line{Nonce: nonce})
		if err != nil {
			return nil, err
		}
	}
	c := names.Code{Number: asked.Number, Words: o.Words}
	x, err := cpace.Respond(makeCPaceInputs(c, remote, self, asked.Nonce, nonce), random)
	if err != nil {
		return nil, err
	}
	keys, err := x.Finish(told.Share)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	told, err = t.exchangeLines(line{Share: x.Share()})
	if err != nil {
		return nil, err
	}
	if len(told.Confirm) != cpace.ConfirmationLen {
		return nil, fmt.Errorf("%w: no confirmation", errMalformed)
	}
	right := keys.Confirms(told.Confirm)
	left, refusal := o.Judge(right)
	switch {
	case refusal != nil:
		return nil, errors.Join(refusal, t.writeLine(encodeRefusal(refusal)))
	case !right:
		return nil, errors.Join(&wrongWordsError{Left: left}, t.writeLine(line{Error: codeWrong, Left: left}))
	}
	return t.r, t.writeLine(line{Confirm: keys.Confirmation()})
}

// Limits of the exchange, in bytes.
const (
	lineMax  = 512 // including the \n
	nonceLen = 16
)

// line is a line of the code protocol. Its content is untrusted.
type line struct {
	Number  string `json:"number,omitempty"`
	Nonce   []byte `json:"nonce,omitempty"`
	Share   []byte `json:"share,omitempty"`
	Confirm []byte `json:"confirm,omitempty"`
	Error   string `json:"error,omitempty"` // a key of refusals, or codeWrong
	Left    int    `json:"left,omitempty"`  // number of wrong codes that are still allowed; set if Error is codeWrong
}

// codeWrong is the value of line.Error if the words of the code are wrong.
const codeWrong = "wrong"

// refusals are the errors with which a sender can refuse a receiver, by their texts in the protocol.
var refusals = map[string]error{
	"used":    errCodeUsed,
	"expired": ErrCodeExpired,
	"tries":   ErrCodeTries,
	"busy":    ErrCodeBusy,
	"early":   errCodeEarly,
}

// codeNone is the value of line.Error for all other refusals.
const codeNone = "none"

// parseRefusal returns the error that a sender reports with l, or nil.
func (l line) parseRefusal() error {
	switch l.Error {
	case "":
		return nil
	case codeWrong:
		return &wrongWordsError{Left: max(l.Left, 0)}
	}
	return cmp.Or(refusals[l.Error], errNoCode)
}

func encodeRefusal(why error) line {
	for text, refusal := range refusals {
		if errors.Is(why, refusal) {
			return line{Error: text}
		}
	}
	return line{Error: codeNone}
}

type codeStream struct {
	r *bufio.Reader
	w io.Writer
}

func newCodeStream(s io.ReadWriter) codeStream { return codeStream{bufio.NewReaderSize(s, lineMax), s} }

func (t codeStream) writeLine(l line) error { return wire.WriteLine(t.w, l) }

func (t codeStream) readLine() (line, error) {
	b, err := t.r.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return line{}, fmt.Errorf("%w: a line of more than %d bytes", errMalformed, lineMax)
	case errors.Is(err, io.EOF):
		return line{}, io.ErrUnexpectedEOF
	case err != nil:
		return line{}, err
	}
	return decodeLine(b)
}

func decodeLine(b []byte) (line, error) {
	var l line
	if err := strictjson.Decode(b, &l); err != nil {
		return line{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return l, nil
}

func (t codeStream) exchangeLines(l line) (line, error) {
	if err := t.writeLine(l); err != nil {
		return line{}, err
	}
	return t.readLine()
}

// makeCPaceInputs returns the inputs of CPace, which must be the same at the sender and the receiver. senderNonce is
// nil if the receiver's first line has its share.
// cli/manual/protocols-offers.md describes their format.
func makeCPaceInputs(c names.Code, receiver, sender peer.ID, receiverNonce, senderNonce []byte) cpace.Inputs {
	channel := []string{string(CodeProtocol), c.Number, receiver.String(), sender.String()}
	return cpace.Inputs{
		Password:  []byte(c.Words),
		Channel:   []byte(strings.Join(channel, "\n")),
		Session:   slices.Concat(receiverNonce, senderNonce),
		Initiator: []byte("receiver"),
		Responder: []byte("sender"),
	}
}
