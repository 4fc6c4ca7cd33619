package raftlog

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// raft-wal's own codec must read the entries and encode them to the same bytes.
func TestCodecWritesWhatBinaryCodecWrites(t *testing.T) {
	var c codec
	for range 2 { // the second batch reuses the buffer of the first
		c.beginBatch()
		var written []bytes.Buffer
		for _, e := range batch(98, 7) {
			var b bytes.Buffer
			if err := c.Encode(e, &b); err != nil {
				t.Fatal(err)
			}
			written = append(written, b)
		}
		for i, e := range batch(98, 7) {
			var read raft.Log
			var again bytes.Buffer
			if err := c.Decode(written[i].Bytes(), &read); err != nil {
				t.Fatal(err)
			}
			if err := new(wal.BinaryCodec).Encode(&read, &again); err != nil || !bytes.Equal(again.Bytes(), written[i].Bytes()) {
				t.Errorf("entry %d is written as %x, by BinaryCodec as %x, %v", e.Index, written[i].Bytes(), again.Bytes(), err)
			}
			place, err := verifyAndStripChecksum(&read)
			if err != nil || place != uint32(i) || !cmp.Equal(&read, e) {
				t.Errorf("entry %d is read as %+v at place %d, %v, want %+v at %d", e.Index, read, place, err, e, i)
			}
		}
	}
}
