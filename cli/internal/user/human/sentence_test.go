package human

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestErrorIsWordedAfterItHasCrossedTheAPI(t *testing.T) {
	const full, named = "12D3KooWCRSitZiFJCtdyAK8SmDAavQKpxZqsp3pPp389Xbhowr2", `"ann" (12D3KooWCRSi…)`
	ann, err := peer.Decode(full)
	if err != nil {
		t.Fatal(err)
	}
	devices := Devices{Aliases: map[peer.ID]string{ann: "ann"}, Brief: true}
	refused := report.Errorf("%s: %w", ann, share.ErrRefused)
	replaced := fault.Of(refused)
	replaced.Message = "replaced"
	for want, err := range map[string]error{
		named + ": refused":                  refused,
		"get: " + named + ": refused, sadly": fmt.Errorf("get: %w, sadly", refused),
		"first; " + named + ": refused":      errors.Join(errors.New("first"), refused),
		"a.txt: " + named + ": refused":      fault.Of(refused).About("a.txt", `"`),
		"ab000000 from " + named + ": bad":   &share.CorruptError{ID: content.ID{0xab}, Peer: ann, Reason: "bad"},
		`"ann" has 07 % of "%s"`:             fault.Errorf(fault.Failed, "%s has %02d %% of %q", devices.Mention(ann), 7, "%s"),
		`\x1b ` + named:                      report.Errorf("%s %s", "\x1b", ann),
		"get: no":                            fmt.Errorf("get: %w", report.WithBrief(refused, report.Sentencef("no"))),
		"gone":                               report.Errorf("gone%s", report.Sentencef(" from %s", ann).AsDetail()),
		"type " + full:                       report.Errorf("type %s", ann.String()),
		full + " " + full:                    report.Errorf("%s %[1]s", ann),
		"an older daemon: " + full:           &fault.Error{Message: "an older daemon: " + full},
		"replaced":                           replaced,
	} {
		var received fault.Error
		line, encodeErr := json.Marshal(fault.Of(err))
		if err := errors.Join(encodeErr, json.Unmarshal(line, &received)); err != nil {
			t.Fatal(err)
		}
		if got := devices.WordBriefly(received.Sentence()); got != want {
			t.Errorf("the brief form of %s is %q, want %q", line, got, want)
		}
		if want := fault.OneLine(err.Error()); received.Message != want {
			t.Errorf("Message = %q, want %q", received.Message, want)
		}
	}
}
