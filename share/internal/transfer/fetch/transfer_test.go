package fetch

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestChangedPartialFileIsNotServed(t *testing.T) {
	for data, want := range map[string]error{"right": nil, "wrong": report.ErrModified} {
		file := struct {
			io.ReaderAt
			io.Closer
		}{ReaderAt: strings.NewReader(data)}
		transfer := &Transfer{ID: content.Root([]byte("right"))}
		transfer.Begin(int64(len(data)), nil, file, nil)
		if _, err := transfer.Read(0, new([content.GroupSize]byte)); !errors.Is(err, want) {
			t.Errorf("the %s bytes: Read = %v, want %v", data, err, want)
		}
	}
}
