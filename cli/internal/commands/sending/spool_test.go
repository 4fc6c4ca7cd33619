package sending

import (
	"os"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestSpoolErrorMentionsFullDisk(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("there is no /dev/full here")
	}
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	_, err = full.WriteString("x")
	e := fault.Of(explainFullSpoolDisk(err, "/tmp/x"))
	if e.Code != fault.NoSpace || !strings.Contains(e.Message, "/tmp/x") || !strings.Contains(e.Hint, "TMPDIR") {
		t.Errorf("%+v, want no space, and the name of the disk", e)
	}
}
