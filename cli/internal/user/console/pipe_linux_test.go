package console

import (
	"os"
	"testing"
	"time"
)

func TestStreamDoesNotWaitForTheReaderOfAPipeAtEachWrite(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	if err := w.SetWriteDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if n, err := NewResumingWriter(w).Write(make([]byte, pipeSize)); err != nil {
		t.Errorf("the pipe takes %d bytes without a reader, want %d: %v", n, pipeSize, err)
	}
}
