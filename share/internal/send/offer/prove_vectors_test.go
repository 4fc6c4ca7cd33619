package offer

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/send/cpace"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// half is the stream of one side, if the other side has already sent everything.
type half struct {
	io.Reader
	io.Writer
}

// noted writes to a stream, and records which side wrote each line. Only one side writes at a time.
type noted struct {
	io.Writer
	side string
	said *[][2]string
}

func (n noted) Write(b []byte) (int, error) {
	*n.said = append(*n.said, [2]string{n.side, strings.TrimSuffix(string(b), "\n")})
	return n.Writer.Write(b)
}

// inSteps writes to the stream of a receiver, and removes the share from the first line. The receiver then says the
// same as one that sends its share after the sender's nonce.
type inSteps struct {
	io.Writer
	begun *bool
}

func (w inSteps) Write(b []byte) (int, error) {
	if *w.begun {
		return w.Writer.Write(b)
	}
	*w.begun = true
	l, err := decodeLine(b)
	if err != nil {
		return 0, err
	}
	l.Share = nil
	return len(b), codeStream{w: w.Writer}.writeLine(l)
}

// exchange is a run of the protocol in the vectors.
type exchange struct {
	SID   string      `json:"sid"`
	ISK   string      `json:"ISK"`
	Lines [][2]string `json:"lines"`
}

// TestVectorsOfCodes ensures that a whole exchange does not change, so that other implementations can repeat
// it; cli/manual/protocols-offers.md describes it.
func TestVectorsOfCodes(t *testing.T) {
	type side struct {
		ID     peer.ID `json:"id"`
		Nonce  string  `json:"nonce"`
		Secret string  `json:"secret"`
	}
	type bad struct {
		Share string `json:"share"`
		Why   string `json:"why"`
	}
	receiver, sender := peers(t)
	secrets := sharetest.Bytes(2*(nonceLen+32), "code")
	for _, highest := range []int{nonceLen + 31, 2*(nonceLen+32) - 1} {
		secrets[highest] &= 0x0f
	}
	ofReceiver, ofSender := secrets[:nonceLen+32], secrets[nonceLen+32:]
	sideOf := func(id peer.ID, drawn []byte) side {
		return side{id, hex.EncodeToString(drawn[:nonceLen]), hex.EncodeToString(drawn[nonceLen:])}
	}
	vectors := struct {
		About     string      `json:"about"`
		Code      string      `json:"code"`
		Receiver  side        `json:"receiver"`
		Sender    side        `json:"sender"`
		PRS       string      `json:"PRS"`
		CI        string      `json:"CI"`
		SID       string      `json:"sid"`
		ADa       string      `json:"ADa"`
		ADb       string      `json:"ADb"`
		ISK       string      `json:"ISK"`
		Lines     [][2]string `json:"lines"`
		BadShares []bad       `json:"bad_shares"`
		Short     exchange    `json:"share_in_first_line"`
	}{
		About:    "A run of /p2pshare/code/1 with the secrets of both sides, which are scalars of ristretto255, little-endian. Nonces, secrets, sid and ISK are in hexadecimal.",
		Code:     lamp.String(),
		Receiver: sideOf(receiver, ofReceiver),
		Sender:   sideOf(sender, ofSender),
		BadShares: []bad{
			{strings.Repeat("00", 32), "the neutral element"},
			{strings.Repeat("03", 32), "no point"},
			{strings.Repeat("00", 31), "31 bytes"},
		},
	}

	begin := func(sid []byte) *cpace.Exchange {
		in := makeCPaceInputs(lamp, receiver, sender, sid[:nonceLen], sid[nonceLen:])
		vectors.PRS = string(in.Password)
		vectors.CI = string(in.Channel)
		vectors.ADa = string(in.Initiator)
		vectors.ADb = string(in.Responder)
		x, err := cpace.Initiate(in, bytes.NewReader(ofReceiver[nonceLen:]))
		if err != nil {
			t.Fatal(err)
		}
		return x
	}
	run := func(steps bool) (e exchange) {
		drawn := ofReceiver
		sid := slices.Clone(ofReceiver[:nonceLen])
		bySender := ofSender[nonceLen:]
		if steps {
			drawn = slices.Concat(ofReceiver[:nonceLen], make([]byte, 31), []byte{1}, ofReceiver[nonceLen:]) // the first secret is not used
			sid = append(sid, ofSender[:nonceLen]...)
			bySender = ofSender
		}
		said := func(w io.Writer) io.Writer {
			if !steps {
				return w
			}
			return inSteps{w, new(bool)}
		}
		near, far := net.Pipe()
		done := make(chan error, 1)
		go func() {
			_, err := AuthenticateReceiver(half{far, noted{far, "sender", &e.Lines}}, (&door{code: lamp}).open, sender, receiver, bytes.NewReader(bySender))
			done <- err
		}()
		_, err := Prove(half{near, said(noted{near, "receiver", &e.Lines})}, lamp, receiver, sender, bytes.NewReader(drawn))
		if err := errors.Join(err, <-done); err != nil {
			t.Fatal(err)
		}
		e.SID = hex.EncodeToString(sid)
		y, err := cpace.Respond(makeCPaceInputs(lamp, receiver, sender, sid[:nonceLen], sid[nonceLen:]), bytes.NewReader(ofSender[nonceLen:]))
		if err != nil {
			t.Fatal(err)
		}
		keys, err := begin(sid).Finish(y.Share())
		if err != nil {
			t.Fatal(err)
		}
		e.ISK = hex.EncodeToString(keys.Session[:])

		// Each side runs again. All lines of the other side arrive at once, followed by more data.
		const follows = "{\"what\":\"follows\"}\n"
		all := map[string]string{}
		for _, l := range e.Lines {
			all[l[0]] += l[1] + "\n"
		}
		compare := func(side string, wrote string, rest *bufio.Reader, err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("the %s: %v", side, err)
			}
			if wrote != all[side] {
				t.Errorf("the %s says\n%s, want\n%s", side, wrote, all[side])
			}
			if after, _ := io.ReadAll(rest); string(after) != follows {
				t.Errorf("after the exchange the %s reads %q, want %q", side, after, follows)
			}
		}
		var wrote strings.Builder
		rest, err := Prove(half{strings.NewReader(all["sender"] + follows), said(&wrote)}, lamp, receiver, sender, bytes.NewReader(drawn))
		compare("receiver", wrote.String(), rest, err)
		wrote.Reset()
		rest, err = AuthenticateReceiver(half{strings.NewReader(all["receiver"] + follows), &wrote}, (&door{code: lamp}).open, sender, receiver, bytes.NewReader(bySender))
		compare("sender", wrote.String(), rest, err)
		return e
	}
	long := run(true)
	vectors.Short = run(false)
	vectors.SID = long.SID
	vectors.ISK = long.ISK
	vectors.Lines = long.Lines
	sharetest.Vectors(t, "code.json", vectors)
	for _, b := range vectors.BadShares {
		share, err := hex.DecodeString(b.Share)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := begin(ofReceiver[:nonceLen]).Finish(share); !errors.Is(err, cpace.ErrBadShare) {
			t.Errorf("%s: %v, want ErrBadShare", b.Why, err)
		}
	}
}
