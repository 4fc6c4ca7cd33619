package offer

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

var lamp = names.Code{Number: "4821", Words: "guitar-river-lamp"}

// peers returns the receiver and the sender of all tests.
func peers(t testing.TB) (receiver, sender peer.ID) {
	return sharetest.ID(t, sharetest.Key(t, 1)), sharetest.ID(t, sharetest.Key(t, 2))
}

// door is a sender with one code. It counts the calls of Judge.
type door struct {
	code         names.Code
	right, wrong int
	refusal      error // returned by Judge
}

func (d *door) open(number string) (CodeCheck, error) {
	if number != d.code.Number {
		return CodeCheck{}, errNoCode
	}
	return CodeCheck{Words: d.code.Words, Judge: func(right bool) (int, error) {
		if right {
			d.right++
		} else {
			d.wrong++
		}
		return 3 - d.wrong, d.refusal
	}}, nil
}

// meet connects a receiver that has a code and a sender by a pipe.
func meet(t *testing.T, typed names.Code, open func(string) (CodeCheck, error)) (proved, checked error) {
	t.Helper()
	receiver, sender := peers(t)
	near, far := net.Pipe()
	done := make(chan error, 1)
	go func() {
		_, err := AuthenticateReceiver(far, open, sender, receiver, rand.Reader)
		far.Close()
		done <- err
	}()
	_, proved = Prove(near, typed, receiver, sender, rand.Reader)
	near.Close()
	return proved, <-done
}

func TestTheRightWordsPass(t *testing.T) {
	d := &door{code: lamp}
	proved, checked := meet(t, lamp, d.open)
	if proved != nil || checked != nil || d.right != 1 || d.wrong != 0 {
		t.Errorf("Prove = %v, Check = %v, judged right %d times and wrong %d; want once right", proved, checked, d.right, d.wrong)
	}
}

func TestEachWrongWordIsRefused(t *testing.T) {
	for _, words := range []string{"piano-river-lamp", "guitar-rival-lamp", "guitar-river-lab", "river-guitar-lamp", "guitar-river", ""} {
		d := &door{code: lamp}
		proved, checked := meet(t, names.Code{Number: lamp.Number, Words: words}, d.open)
		var told, found *wrongWordsError
		if !errors.As(proved, &told) || told.Left != 2 || !errors.As(checked, &found) || found.Left != 2 || d.wrong != 1 || d.right != 0 {
			t.Errorf("%q: Prove = %v, Check = %v, judged wrong %d times; want one wrong try and 2 left", words, proved, checked, d.wrong)
		}
	}
}

func TestRefusalsReachTheReceiver(t *testing.T) {
	for text, refusal := range refusals {
		refuse := func(string) (CodeCheck, error) { return CodeCheck{}, fmt.Errorf("said with more: %w", refusal) }
		if proved, checked := meet(t, lamp, refuse); !errors.Is(proved, refusal) || !errors.Is(checked, refusal) {
			t.Errorf("a code refused as %s: Prove = %v, Check = %v", text, proved, checked)
		}
		// Judge is called after the confirmation, so a receiver with the right words learns no more than
		// others.
		for _, typed := range []names.Code{lamp, {Number: lamp.Number, Words: "a-b-c"}} {
			if proved, checked := meet(t, typed, (&door{code: lamp, refusal: refusal}).open); !errors.Is(proved, refusal) || !errors.Is(checked, refusal) {
				t.Errorf("%v judged as %s: Prove = %v, Check = %v", typed, text, proved, checked)
			}
		}
	}
	if proved, _ := meet(t, lamp, func(string) (CodeCheck, error) { return CodeCheck{}, errors.New("secret of the sender") }); proved != errNoCode {
		t.Errorf("refused for another reason: Prove = %v, want errNoCode", proved)
	}
	if err := (line{Error: "of a later version"}).parseRefusal(); err != errNoCode {
		t.Errorf("an unknown refusal is %v, want errNoCode", err)
	}
}
