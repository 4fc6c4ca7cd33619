package integration

import (
	"fmt"
	"io"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// runFileSize is large enough for HoldUploads.
const runFileSize = 64 << 10

func addRunOfFiles(t *testing.T, p *librarytest.Peer, dir string, o share.AddOptions) (ids []content.ID) {
	t.Helper()
	var path string
	for i := range 6 {
		name := fmt.Sprint(dir, "/", i)
		data := sharetest.Bytes(runFileSize, name)
		path = p.Write(t, name, data)
		ids = append(ids, content.Root(data))
	}
	p.Add(t, filepath.Dir(path), o)
	return ids
}

// requestRun requests the files in one write, as a new peer.
func requestRun(t *testing.T, from *librarytest.Peer, ids []content.ID) (answers io.Reader) {
	t.Helper()
	b := &besieged{Peer: from, raw: peertest.Start(t, nil, nil)}
	if err := b.raw.Connect(t.Context(), from.AddrInfo()); err != nil {
		t.Fatal(err)
	}

	var frames []byte
	for tag, id := range ids {
		frames = wire.DataRequest{Kind: wire.FrameSpan, ID: id, Count: 1}.Append(frames, uint32(tag))
	}
	s := b.open(t, wire.DataProtocol)
	if _, err := s.Write(frames); err != nil {
		t.Fatal(err)
	}
	return s
}

func readAnswerOfRun(t *testing.T, answers io.Reader) (isFile bool) {
	t.Helper()
	h, _, err := wire.ReadFrame(answers, make([]byte, wire.AnswerMax))
	if err != nil {
		t.Fatal(err)
	}
	return h.Kind == wire.FrameLast
}

func TestEachShareInARunOfFilesIsJudgedByItself(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{})
	bob := peertest.Start(t, nil, nil)
	public := addRunOfFiles(t, ann, "public", share.AddOptions{})
	private := addRunOfFiles(t, ann, "private", share.AddOptions{Scope: report.Scope{To: bob.ID()}})

	answers := requestRun(t, ann, []content.ID{public[0], private[0], public[1], private[1]})
	for i, want := range []bool{true, false, true, false} {
		if got := readAnswerOfRun(t, answers); got != want {
			t.Errorf("file %d was sent: %v, want %v", i, got, want)
		}
	}
}

func TestAPauseEndsARunOfFiles(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{})
	ids := addRunOfFiles(t, ann, "photos", share.AddOptions{})
	release := ann.HoldUploads(runFileSize)
	answers := requestRun(t, ann, ids)
	if !readAnswerOfRun(t, answers) {
		t.Fatal("the first file was refused")
	}

	ann.Lib.PauseShares()
	release()
	readAnswerOfRun(t, answers) // this file may have been open already
	for i := 2; i < len(ids); i++ {
		if readAnswerOfRun(t, answers) {
			t.Errorf("file %d was sent during the pause", i)
		}
	}
}
