package offer

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/send/cpace"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// smallSet are the words from which the impostors in these tests choose.
var smallSet = []string{"guitar-river-lamp", "guitar-river-lab", "act-orange-river", "zoo-zoo-zoo", "abandon-ability-able"}

// record is what an impostor has after an exchange in which it guessed: its own choices, and the lines of the
// honest side.
type record struct {
	begin  func(cpace.Inputs, io.Reader) (*cpace.Exchange, error) // the impostor's part of CPace
	in     cpace.Inputs
	secret []byte
	told   []line
}

// share and confirm return the last ones that the honest side has sent, or nil.
func (r *record) share() []byte { return r.find(func(l line) []byte { return l.Share }) }

func (r *record) confirm() []byte { return r.find(func(l line) []byte { return l.Confirm }) }

func (r *record) find(field func(line) []byte) []byte {
	for _, l := range slices.Backward(r.told) {
		if b := field(l); b != nil {
			return b
		}
	}
	return nil
}

// suspects tries all words offline, and returns those with which the honest side would have sent the same
// lines.
func (r *record) suspects(t *testing.T) (found []string) {
	one := append([]byte{1}, make([]byte, 31)...)
	for _, words := range smallSet {
		in := r.in
		in.Password = []byte(words)
		x, err := r.begin(in, bytes.NewReader(r.secret))
		generator, errG := r.begin(in, bytes.NewReader(one))
		if err := errors.Join(err, errG); err != nil {
			t.Fatal(err)
		}
		keys, err := x.Finish(r.share())
		if err != nil || keys.Confirms(r.confirm()) || bytes.Equal(r.share(), generator.Share()) {
			found = append(found, words)
		}
	}
	return found
}

// pretendSender plays a sender that guesses the words, until the receiver's confirmation. With steps it ignores the
// share in the receiver's first line.
func (r *record) pretendSender(t *testing.T, s io.ReadWriter, guess string, steps bool) {
	receiver, sender := peers(t)
	talk := newCodeStream(s)
	var nonce []byte
	if steps {
		nonce = make([]byte, nonceLen)
	}
	asked, err := talk.readLine()
	if err != nil {
		t.Error(err)
		return
	}
	r.in = makeCPaceInputs(names.Code{Number: asked.Number, Words: guess}, receiver, sender, asked.Nonce, nonce)
	r.begin = cpace.Respond
	x, err := r.begin(r.in, bytes.NewReader(r.secret))
	if err != nil {
		t.Error(err)
		return
	}
	r.told = append(r.told, asked)
	says := []line{{Share: x.Share()}}
	if steps {
		says = append([]line{{Nonce: nonce}}, says...)
	}
	for _, say := range says {
		heard, err := talk.exchangeLines(say)
		if err != nil {
			t.Error(err)
		}
		r.told = append(r.told, heard)
	}
}

// pretendReceiver plays a receiver that guesses the words, until the end of the exchange. With steps, its first
// line has no share.
func (r *record) pretendReceiver(t *testing.T, s io.ReadWriter, guess string, steps bool) {
	receiver, sender := peers(t)
	talk := newCodeStream(s)
	nonce := make([]byte, nonceLen)
	ask := func(l line) line {
		heard, err := talk.exchangeLines(l)
		if err != nil {
			t.Error(err)
		}
		r.told = append(r.told, heard)
		return heard
	}
	first := line{Number: lamp.Number, Nonce: nonce}
	var theirs []byte
	if steps {
		theirs = ask(first).Nonce
		first = line{}
	}
	r.in = makeCPaceInputs(names.Code{Number: lamp.Number, Words: guess}, receiver, sender, nonce, theirs)
	r.begin = cpace.Initiate
	x, err := r.begin(r.in, bytes.NewReader(r.secret))
	if err != nil {
		t.Error(err)
		return
	}
	first.Share = x.Share()
	keys, err := x.Finish(ask(first).Share)
	if err != nil {
		t.Error(err)
		return
	}
	ask(line{Confirm: keys.Confirmation()})
}

// TestAnImpostorHasOneGuess: impostors of both kinds guess each of a few codes, and then try all codes with
// the recorded exchange. They can recognize the right one only if it was their guess.
func TestAnImpostorHasOneGuess(t *testing.T) {
	receiver, sender := peers(t)
	secret := sharetest.Bytes(32, "impostor")
	secret[31] &= 0x0f
	for _, words := range smallSet {
		for _, guess := range smallSet {
			for _, steps := range []bool{false, true} {
				var want []string
				if guess == words {
					want = []string{guess}
				}
				code := names.Code{Number: lamp.Number, Words: words}
				asSender := &record{secret: secret}
				asReceiver := &record{secret: secret}

				near, far := net.Pipe()
				go func() {
					asSender.pretendSender(t, far, guess, steps)
					far.Close()
				}()
				if _, err := Prove(near, code, receiver, sender, rand.Reader); err == nil {
					t.Error("Prove takes a sender that sent no confirmation")
				}
				if got := asSender.suspects(t); !slices.Equal(got, want) {
					t.Errorf("the words are %s: a false sender that guessed %s suspects %q, want %q", words, guess, got, want)
				}

				near, far = net.Pipe()
				done := make(chan struct{})
				go func() {
					asReceiver.pretendReceiver(t, near, guess, steps)
					close(done)
				}()
				d := &door{code: code}
				_, err := AuthenticateReceiver(far, d.open, sender, receiver, rand.Reader)
				<-done
				if got := asReceiver.suspects(t); !slices.Equal(got, want) || (err == nil) != (guess == words) || d.right+d.wrong != 1 {
					t.Errorf("the words are %s: a false receiver that guessed %s suspects %q, want %q; Check = %v", words, guess, got, want, err)
				}
				if last := asReceiver.told[len(asReceiver.told)-1]; guess != words && (last.Confirm != nil || last.Error != codeWrong || last.Left != 2) {
					t.Errorf("a wrong guess is answered with %+v", last)
				}
			}
		}
	}
}

// TestAnExchangeCannotBePassedOn: a peer in the middle forwards each line between a receiver and the real
// sender, both of which know the words.
func TestAnExchangeCannotBePassedOn(t *testing.T) {
	receiver, sender := peers(t)
	middle := sharetest.ID(t, sharetest.Key(t, 3))
	near, far := net.Pipe()
	done := make(chan error, 1)
	go func() {
		_, err := AuthenticateReceiver(far, (&door{code: lamp}).open, sender, middle, rand.Reader)
		done <- err
	}()
	_, proved := Prove(near, lamp, receiver, middle, rand.Reader)
	checked := <-done
	var wrong *wrongWordsError
	if !errors.As(proved, &wrong) || !errors.As(checked, &wrong) {
		t.Errorf("Prove = %v, Check = %v; want wrong words on both sides", proved, checked)
	}
}

// echo answers each line of a receiver with the same line.
type echo struct{ bytes.Buffer }

func TestAReceiverIsNotConvincedByItsOwnLines(t *testing.T) {
	receiver, sender := peers(t)
	if _, err := Prove(&echo{}, lamp, receiver, sender, rand.Reader); !errors.Is(err, errMalformed) {
		t.Errorf("Prove to an echo = %v, want errMalformed", err)
	}
}

// counted counts the bytes that are read from an endless stream.
type counted struct {
	io.Reader
	n int
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.n += n
	return n, err
}

type endless struct{}

func (endless) Read(b []byte) (int, error) { return copy(b, strings.Repeat("4", len(b))), nil }

// TestBadLinesEndTheExchange sends each invalid line in place of each valid one, to both sides.
func TestBadLinesEndTheExchange(t *testing.T) {
	receiver, sender := peers(t)
	const nonce, share = `{"nonce":"AAAAAAAAAAAAAAAAAAAAAA=="}` + "\n", `{"share":"4vKuCmq8TnGohKlhxQBRX1jjC2qlgt2NtqZZReCNLXY="}` + "\n"
	hello := `{"number":"4821",` + nonce[1:]
	early := strings.TrimSuffix(hello, "}\n") + "," + share[1:] // has the share in the first line
	bad := map[string]string{
		"nothing": "", "an empty line": "\n", "half a line": `{"nonce":"AAAA`, "no JSON": "GET / HTTP/1.1\r\n\r\n", "zeros": strings.Repeat("\x00", 2000),
		"another value": "[1]\n", "no object": "null\n", "short bytes": `{"number":"4821","nonce":"AAAA","share":"AAAA","confirm":"AAAA"}` + "\n",
		"no base64": `{"number":"4821","nonce":"!"}` + "\n", "twice a key": `{"nonce":"AAAAAAAAAAAAAAAAAAAAAA==",` + nonce[1:],
		"a huge line":       `{"number":"4821","x":"` + strings.Repeat("x", lineMax) + `",` + nonce[1:],
		"the neutral point": `{"share":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="}` + "\n",
		"another field":     `{"hello":1}` + "\n",
	}
	refused := func(err error) bool {
		return errors.Is(err, errMalformed) || errors.Is(err, io.ErrUnexpectedEOF)
	}
	for what, said := range bad {
		for _, before := range []string{"", nonce} {
			if _, err := Prove(half{strings.NewReader(before + said), io.Discard}, lamp, receiver, sender, rand.Reader); !refused(err) {
				t.Errorf("Prove, told %q and %s: %v", before, what, err)
			}
		}
		for _, before := range []string{"", hello, hello + share, early} {
			d := &door{code: lamp}
			if _, err := AuthenticateReceiver(half{strings.NewReader(before + said), io.Discard}, d.open, sender, receiver, rand.Reader); !refused(err) || d.right+d.wrong > 0 {
				t.Errorf("Check, told %q and %s: %v, judged %d times", before, what, err, d.right+d.wrong)
			}
		}
	}
	if _, err := AuthenticateReceiver(half{strings.NewReader(share + hello), io.Discard}, (&door{code: lamp}).open, sender, receiver, rand.Reader); !refused(err) {
		t.Errorf("Check of lines in another order = %v", err)
	}
	for _, said := range []string{nonce + share + nonce, share + nonce} {
		if _, err := Prove(half{strings.NewReader(said), io.Discard}, lamp, receiver, sender, rand.Reader); err != errImpostor {
			t.Errorf("Prove to a sender that confirms nothing = %v, want errImpostor", err)
		}
	}
	long := &counted{Reader: endless{}}
	if _, err := AuthenticateReceiver(half{long, io.Discard}, (&door{code: lamp}).open, sender, receiver, rand.Reader); !refused(err) || long.n > lineMax {
		t.Errorf("of an endless line Check reads %d bytes and returns %v", long.n, err)
	}
}

// FuzzDecodeLine checks that decoding and encoding a line gives the same line.
func FuzzDecodeLine(f *testing.F) {
	for _, seed := range []string{`{"number":"4821","nonce":"AAAA"}`, `{"error":"wrong","left":2}`, `{"error":"used"}`, "{}", "null", `{"left":-1}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := decodeLine(b)
		if err != nil {
			if !errors.Is(err, errMalformed) {
				t.Errorf("decodeLine(%q) = %v, want errMalformed", b, err)
			}
			return
		}
		var out bytes.Buffer
		if err := (codeStream{w: &out}).writeLine(l); err != nil {
			t.Fatal(err)
		}
		again, err := decodeLine(out.Bytes())
		if err != nil || again.Number != l.Number || !bytes.Equal(again.Share, l.Share) || again.Error != l.Error || again.Left != l.Left {
			t.Errorf("%q is %+v, then %+v, %v", b, l, again, err)
		}
		var wrong *wrongWordsError
		if err := l.parseRefusal(); (err != nil) != (l.Error != "") || (errors.As(err, &wrong) && wrong.Left < 0) {
			t.Errorf("%+v refuses with %v", l, err)
		}
	})
}
