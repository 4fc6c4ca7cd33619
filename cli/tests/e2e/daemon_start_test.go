package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// initBytesMax is how many bytes packages may allocate before main, in every command, and initPackagesMax how
// many packages of other modules may run code then. Most of them belong to go-libp2p and its dependencies. Our own
// packages count only with their bytes, because the same code costs no more when it is split.
const (
	initBytesMax    = 1_280_000
	initPackagesMax = 359
)

// TestStartAllocatesLittle counts allocations and packages instead of measuring the time, because the counts do
// not depend on the machine. The first use of a memory page is the largest part of the start, and each package
// uses other pages.
func TestStartAllocatesLittle(t *testing.T) {
	testset.Long(t, "runs the built program")
	c := exec.CommandContext(t.Context(), lab.Program, "version")
	c.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	total := 0
	foreign := 0
	packages := regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllSubmatch(out, -1)
	for _, p := range packages {
		n, err := strconv.Atoi(string(p[2]))
		if err != nil {
			t.Fatal(err)
		}
		total += n
		if !bytes.HasPrefix(p[1], []byte("github.com/p2pshare/")) {
			foreign++
		}
	}
	if foreign == 0 || foreign > initPackagesMax || total > initBytesMax {
		t.Errorf("%d packages of others run before main, and all allocate %d bytes; want at most %d and %d:\n%s", foreign, total, initPackagesMax, initBytesMax, out)
	}
}
