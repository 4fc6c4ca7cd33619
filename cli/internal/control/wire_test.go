package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// TestEventsOnTheWire compares events with the lines that scripts and other programs rely on.
func TestEventsOnTheWire(t *testing.T) {
	const id = "b3:0100000000000000000000000000000000000000000000000000000000000000"
	tests := []struct {
		event api.Event
		line  string
	}{
		{api.NewProgress(share.Progress{Phase: share.PhaseFetching, Done: 1, Total: 2, Rate: 3, ETA: 1500 * time.Millisecond, Sources: 4}),
			`{"event":"progress","phase":"fetching","done":1,"total":2,"rate":3,"eta_s":1.5,"sources":4}`},
		{&api.Note{Message: "a & b"}, `{"event":"note","message":"a & b"}`},
		{&api.Warning{Message: "w"}, `{"event":"warning","message":"w"}`},
		{&Added{Name: "a", ID: content.ID{1}, Kind: share.KindFile, Size: 2, Files: 1, Link: "p2pshare:x?a=b&c", Announced: "none", Path: "/a"},
			`{"event":"added","name":"a","id":"` + id + `","kind":"file","size":2,"files":1,"link":"p2pshare:x?a=b&c","announced":"none","path":"/a"}`},
		{&Removed{Name: "a", ID: content.ID{1}, Path: "/a"}, `{"event":"removed","name":"a","id":"` + id + `","path":"/a"}`},
		{&api.Data{Bytes: 5}, `{"event":"data","bytes":5}`},
		{api.NewDone(share.Got{Name: "a", ID: content.ID{1}, Kind: share.KindDir, Size: 9, Files: 3, BytesFetched: 8, Took: 2 * time.Second}),
			`{"event":"done","name":"a","id":"` + id + `","kind":"dir","path":"-","size":9,"files":3,"bytes_fetched":8,"seconds":2,"sources":[]}`},
		{&Limits{MaxUp: 2 << 20}, `{"event":"limits","max_up":2097152,"max_down":0,"cache_max":0,"store_max":0}`},
		{&Verified{ID: content.ID{1}, Kind: share.KindFile, Held: true, State: VerifyRepaired, Read: 9, Damaged: 1, Repaired: 1, BytesFetched: 5},
			`{"event":"verified","id":"` + id + `","kind":"file","held":true,"state":"repaired","read":9,"damaged":1,"repaired":1,"bytes_fetched":5}`},
		{&VerifyDone{Contents: 2, Read: 9}, `{"event":"verify","contents":2,"read":9,"damaged":0,"repaired":0}`},
		{&Collected{Bytes: 5, Holds: 1, Cache: 2}, `{"event":"collected","bytes":5,"unfinished":1,"cache":2,"left":{"store":0,"store_max":0,"cache":0,"cache_max":0}}`},
		{&jobs.Accepted{What: "a"}, `{"event":"accepted","what":"a"}`},
		{&Ready{PeerID: "", Addrs: []string{}, API: "http://127.0.0.1:1"}, `{"event":"ready","peer_id":"","addrs":[],"api":"http://127.0.0.1:1"}`},
		{fault.Errorf(fault.Failed, "m").WithHint("h"), `{"event":"error","code":1,"reason":"failed","message":"m","hint":"h"}`},
	}
	for _, tt := range tests {
		line, err := api.EncodeEvent(tt.event)
		var got, want map[string]any // the order of keys is no promise
		if err = errors.Join(err, json.Unmarshal(line, &got), json.Unmarshal([]byte(tt.line), &want)); err != nil || !reflect.DeepEqual(got, want) || len(line) != len(tt.line) {
			t.Errorf("EncodeEvent = %s, %v\nwant %s", line, err, tt.line)
		}
		if ready, ok := tt.event.(*Ready); ok && ready.PeerID == "" {
			continue // an empty peer ID can be written but not read
		}
		back, err := api.DecodeEvent(line, tt.event)
		if err != nil || !reflect.DeepEqual(back, tt.event) {
			t.Errorf("DecodeEvent(%s) = %+v, %v, want %+v", line, back, err, tt.event)
		}
	}
}

func TestErrorCrossesTheAPI(t *testing.T) {
	id := content.ID{1, 2, 3}
	err := &share.AmbiguousError{Name: "x", Candidates: []share.Candidate{{ID: id, Name: "x", Size: 7}, {Name: "x"}}}
	sent := fault.Of(err).WithHint("choose")
	line, encodeErr := api.EncodeEvent(sent)
	if encodeErr != nil {
		t.Fatal(encodeErr)
	}
	e, decodeErr := api.DecodeEvent(line)
	got, ok := e.(*fault.Error)
	if decodeErr != nil || !ok {
		t.Fatalf("DecodeEvent(%s) = %v, %v, want a *fault.Error", line, e, decodeErr)
	}
	if got.Code != fault.Ambiguous || got.Message != sent.Message || got.Hint != "choose" || len(got.Candidates) != 2 || got.Candidates[0].ID != id {
		t.Errorf("decoded %+v, want %+v", got, sent)
	}
	if again := fault.Of(fmt.Errorf("wrapped: %w", got)); again != got {
		t.Errorf("fault.Of of what crossed = %+v, want itself", again)
	}
}

func TestEventsOfNewerPeersAreSkipped(t *testing.T) {
	if e, err := api.DecodeEvent([]byte(`{"event":"tomorrow","x":1}`)); e != nil || err != nil {
		t.Errorf("DecodeEvent of an unknown kind = %v, %v, want nil, nil", e, err)
	}
	if _, err := api.DecodeEvent([]byte(`{"event":`)); err == nil {
		t.Error("DecodeEvent of half an object = nil, want an error")
	}
}

func TestServiceWords(t *testing.T) {
	for s := api.ServiceHome; s <= api.ServiceServing; s++ {
		text, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		var back api.Service
		if err := json.Unmarshal(text, &back); err != nil || back != s {
			t.Errorf("%s read back = %v, %v, want %v", text, back, err, s)
		}
	}
	var s api.Service
	if err := json.Unmarshal([]byte(`"nonsense"`), &s); err == nil {
		t.Error("reading an unknown service = nil, want an error")
	}
}
