package serve

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestAskedRefuses(t *testing.T) {
	l := emptyServer(t)
	for _, q := range []wire.MetaRequest{
		{}, {Op: "search"}, {Op: wire.OpName}, {Op: wire.OpName, Key: "zz"}, {Op: wire.OpName, Key: "1220"}, {Op: wire.OpName, Key: "1220" + strings.Repeat("00", 31)},
		{Op: wire.OpName, Key: "1e20" + strings.Repeat("00", 32)}, {Op: wire.OpName, Key: "1220" + strings.Repeat("00", 33)},
		{Op: wire.OpName, Key: "1114" + strings.Repeat("00", 20)}, {Op: wire.OpName, Key: "1210" + strings.Repeat("00", 16)},
		{Op: wire.OpID}, {Op: wire.OpID, ID: "b3:"}, {Op: wire.OpID, ID: "1220" + strings.Repeat("00", 32)},
	} {
		if r, err := l.requestedShares(q); err == nil {
			t.Errorf("requestedShares(%+v) = %v, want an error", q, r)
		}
	}
	if _, err := l.requestedShares(wire.MetaRequest{Op: wire.OpName, Key: fmt.Sprintf("%x", []byte(names.Name("a").Key()))}); err != nil {
		t.Errorf("asked for a name nobody has: %v", err)
	}
}

func FuzzMetaRequest(f *testing.F) {
	f.Add([]byte(`{"op":"name","key":"1220a14dbb3bbe30abc8ab5727ad13b8280687fa4f807f0604be239381da0ea830d8"}`))
	f.Add([]byte(`{"op":"id","id":"b3:af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262"}`))
	f.Add([]byte(`{"op":"name","key":"1220","x":{"y":[1,2]}}` + "\n"))
	f.Add([]byte(`{"op":"id","id":"bafkr4iffpjt7zt3clpzfn3opyqqpsqk3hs2x7uymkz5s3yrzkffrxirdme"}`))
	f.Add([]byte(`{"op":"list"}`))
	f.Add([]byte(`{"op":"haves","id":"b3:af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262"}`))
	f.Add([]byte(`{"op":"haves","id":"b3:af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262","first":-7}`))
	f.Add([]byte(`{"op":"list","after":"00000000000000000000000000000000"}`))
	f.Add([]byte(`{"op":"list","after":"` + strings.Repeat("f", wire.MetaLineMax) + `"}`))
	f.Add([]byte(`{"op":"search","query":{"words":["report"],"not":["draft"],"ext":["pdf"],"min":1,"max":2}}`))
	f.Add([]byte(`{"op":"search","query":{"words":[]}}`))
	f.Add([]byte(`{"op":"search","query":{"words":["` + strings.Repeat("a", names.QueryBytesMax+1) + `"]}}`))
	f.Add([]byte(`{"op":"search","query":null}`))
	l := emptyServer(f)
	stranger := access.Asker{ID: sharetest.ID(f, sharetest.Key(f, 8)), Via: node.ViaLAN}
	f.Add([]byte(`{"op":"list","after":"` + l.cursors.formatCursor(7) + `"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		line, err := wire.ReadLine(wire.NewLineReader(bytes.NewReader(append(data, '\n'))))
		if err != nil {
			return
		}
		q, err := wire.DecodeMetaRequest(line)
		if err != nil {
			return
		}
		encoded, err := json.Marshal(q)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := wire.DecodeMetaRequest(encoded); err != nil || !cmp.Equal(again, q, cmpopts.EquateEmpty()) {
			t.Fatalf("%q reads as %+v, and that again as %+v, %v", line, q, again, err)
		}
		if found, _ := l.requestedShares(q); len(found) != 0 {
			t.Fatalf("an empty catalog answers %q with %v", line, found)
		}
		var out bytes.Buffer
		if err := l.AnswerMeta(t.Context(), &out, line, stranger); err != nil || bytes.Count(out.Bytes(), []byte("\n")) != 1 {
			t.Fatalf("%q is answered %q, %v, want one line", line, out.Bytes(), err)
		}
	})
}

// emptyServer returns a server that shares nothing, and has no network.
func emptyServer(t testing.TB) *Server {
	t.Helper()
	c, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	store, err := replicas.Open(replicas.Config{Dir: filepath.Join(t.TempDir(), "store"), Mounts: disk.NewMounts(t.TempDir()), Catalog: c})
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	book, err := trust.Open(t.TempDir(), log)
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{Node: offlineNode(t), Catalog: c, Store: store, Book: book, Log: log,
		Access: access.New(access.Config{Catalog: c, Transfers: &fetch.Transfers{}, Log: log}),
		Files:  local.New(local.Config{Catalog: c, Book: book, Silence: &disk.StallTracker{}, Replica: store.Open, Log: log})})
}

func offlineNode(t testing.TB) *node.Node {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}
