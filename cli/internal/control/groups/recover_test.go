package groups

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"regexp"
	"strings"
	"testing"
)

// A recovery key is read in the forms in which it was printed or written down.
func TestParseRecoveryKeyReadsItAsPrinted(t *testing.T) {
	seed := bytes.Repeat([]byte{0x1f, 0xa0}, ed25519.SeedSize/2)
	digits := hex.EncodeToString(seed)
	id := strings.Repeat("ab", 32)
	fours := regexp.MustCompile("....").ReplaceAllString(digits, "$0 ")
	for _, text := range []string{
		digits, digits + "\r\n", strings.ToUpper(digits), fours, strings.ReplaceAll(fours, " ", "-"), digits[:32] + "\n" + digits[32:],
		"created    office  " + id + "\nrecovery   " + digits + "\n",
		"created    office  " + id + "\nrecovery   " + digits + "\nadded later\n",
		`{"did":"created","group":"office","id":"` + id + `","recovery_key":"` + digits + `"}`,
		"Recovery key: " + fours,
		"p2pshare-recovery-" + digits, "P2PS HARE-RECOVERY- " + fours,
		"created    office  " + id + "\nrecovery   p2pshare-recovery-" + digits + "\n",
	} {
		if key, err := ParseRecoveryKey(text); err != nil || !bytes.Equal(key.Seed(), seed) {
			t.Errorf("ParseRecoveryKey(%q) = %x, %v", text, key, err)
		}
	}
	for _, text := range []string{digits[1:], digits + "0", digits + " " + digits, "created    office  " + id, "report"} {
		if key, err := ParseRecoveryKey(text); err == nil {
			t.Errorf("ParseRecoveryKey(%q) = %x, want an error", text, key)
		}
	}
	if key, err := ParseRecoveryKey(" \n"); key != nil || err != nil {
		t.Errorf("ParseRecoveryKey of an empty text = %x, %v", key, err)
	}
}
