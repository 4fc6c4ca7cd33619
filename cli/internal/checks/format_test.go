package checks

import (
	"bytes"
	"go/format"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

func TestEveryFileIsFormatted(t *testing.T) {
	testset.Long(t, "takes much processor time")
	walkGo(t, func(name string, data []byte) {
		formatted, err := format.Source(data)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			return
		}
		if !bytes.Equal(data, formatted) {
			t.Errorf("%s is not as gofmt writes it", name)
		}
	})
}
