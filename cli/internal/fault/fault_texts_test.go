package fault

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func TestEachKindAndReasonHasAText(t *testing.T) {
	var english struct{ Messages map[string]string }
	data, err := os.ReadFile("../../language/en.json")
	if err := errors.Join(err, json.Unmarshal(data, &english)); err != nil {
		t.Fatal(err)
	}
	keys := Kinds()
	for _, c := range Codes[1:] {
		keys = append(keys, "reason."+c.Reason)
	}
	for _, key := range keys {
		if english.Messages[key] == "" {
			t.Errorf("cli/language/en.json has no message %s", key)
		}
	}
}

func TestWrappedErrorKeepsItsKey(t *testing.T) {
	e := Of(fmt.Errorf("receive: %w", share.ErrCodeSends))
	if e.Key != "code.for_sending" || e.PlainKey() != e.Key || e.Code != Refused || e.Message != "receive: "+share.ErrCodeSends.Error() {
		t.Errorf("Of = %+v, want a refusal with the key code.for_sending", e)
	}
	if key := Of(share.ErrNoSpace).WithKey("error.space", share.Values{"free_bytes": 1}).PlainKey(); key != "no_space" {
		t.Errorf("PlainKey = %q, want the kind, because the key needs values", key)
	}
}
