package fault

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

func TestQuotedWordsSurviveTheShell(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil || runtime.GOOS == "windows" {
		t.Skip("needs bash")
	}
	words := []string{"plain.txt", "", "my film", "ann's", `a\b`, "$(id) `id` !x *", "~/a", "کتاب\u200cها", "👩\u200d💻", "a\u200fb", "a\nb\x1b[31m", "\xe9\x80t"}
	command := `printf '%s\0'`
	for _, word := range words {
		command += " " + QuoteForShell(word)
	}
	if strings.ContainsAny(command, "\n\x1b\u200f\ufffd") {
		t.Errorf("%q is not safe for a terminal", command)
	}
	got, err := exec.Command("bash", "-c", command).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(got) != want {
		t.Errorf("%s prints %q, %v, want %q", command, got, err, want)
	}
}

func TestQuotesForTheShellsOfWindows(t *testing.T) {
	for _, x := range []struct{ text, powerShell, cmd string }{
		{`C:\Users\ann`, `C:\Users\ann`, `C:\Users\ann`},
		{"my film.mp4", `"my film.mp4"`, `"my film.mp4"`},
		{`C:\my films\`, `"C:\my films\\"`, `"C:\my films\\"`},
		{"$(calc)", "\"`$(calc)\"", `"$(calc)"`},
		{"%PATH% 1", `"%PATH% 1"`, `^%"PATH"^%" 1"`},
		{"a\u200bb", `"a$([char]0x200b)b"`, `"a\u200bb"`},
	} {
		if powerShell, cmd := quoteForPowerShell(x.text), quoteForCmd(x.text); powerShell != x.powerShell || cmd != x.cmd {
			t.Errorf("%q becomes %s and %s, want %s and %s", x.text, powerShell, cmd, x.powerShell, x.cmd)
		}
	}
}
