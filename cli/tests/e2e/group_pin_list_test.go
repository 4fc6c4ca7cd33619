package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// If one line of standard input is invalid, pin must still pin the others.
func TestPinListContinuesAfterFailure(t *testing.T) {
	t.Parallel()
	m := newGroup(t, 1)[0]
	var list []string
	for i := range 50 {
		name := fmt.Sprintf("page %02d.txt", i)
		if err := os.WriteFile(filepath.Join(m.Dir, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
		list = append(list, name)
	}
	list[20] = "\n" + list[20] + "\r\nb3:" + strings.Repeat("0", 63) + "1" // content that nobody has
	c := m.Command(t.Context(), "pin", "-", "--replicas", "1")
	var stderr bytes.Buffer
	c.Stdin = strings.NewReader(strings.Join(list, "\n"))
	c.Stderr = &stderr
	out, err := c.Output()
	if code := c.ProcessState.ExitCode(); code != 3 {
		t.Errorf("exit %d (%v), want 3, of the one that was not found\n%s", code, err, stderr.String())
	}
	if n := bytes.Count(out, []byte(`"event":"pinned"`)); n != 50 {
		t.Errorf("%d pins are told of, want 50", n)
	}
	if n := len(m.pins(t)); n != 50 {
		t.Errorf("%d are pinned, want 50", n)
	}
	if !strings.Contains(stderr.String(), "00000001") {
		t.Errorf("the line that failed is not named:\n%s", stderr.String())
	}
}
