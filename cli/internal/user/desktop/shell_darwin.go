package desktop

import (
	"context"
	"os/exec"
	"strings"
)

// Shell shows notifications through osascript, which reports no clicks.
type Shell struct{ clicks }

// Open returns the desktop of the user's session.
func Open(_ context.Context, env func(string) string) (*Shell, error) {
	if env("USER") == "" {
		return nil, ErrNoDesktop
	}
	return &Shell{}, nil
}

// Close does nothing, because there is no connection.
func (*Shell) Close() {}

// SetTray does nothing, because p2pshare has no icon in the menu bar.
func (*Shell) SetTray(Tray) error { return nil }

// Notify shows a plain text. The text is an argument, and so never becomes a part of the script.
func (*Shell) Notify(text, _ string) error {
	_, err := runProgram("/usr/bin/osascript", "-e", "on run argv", "-e", "display notification (item 2 of argv) with title (item 1 of argv)",
		"-e", "end run", "--", "p2pshare", text)
	return err
}

// Alert shows the error of a command that has no terminal.
func Alert(ctx context.Context, env func(string) string, text string) error {
	s, err := Open(ctx, env)
	if err != nil {
		return err
	}
	return s.Notify(text, "")
}

// Languages returns the user's languages in the form of the header Accept-Language.
func Languages(func(string) string) string {
	list, _ := runProgram("/usr/bin/defaults", "read", "-g", "AppleLanguages") // after an error, the texts are English
	return strings.NewReplacer("(", "", ")", "", `"`, "").Replace(string(list))
}

func runProgram(path string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerMax)
	defer cancel()
	return exec.CommandContext(ctx, path, args...).Output()
}
