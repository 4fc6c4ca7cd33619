package household

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// tellStory runs fixed steps in virtual time. The steps check their own results, so they may use commands that the checker does
// not know.
func tellStory(t *testing.T, steps func(w *world)) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.switchOffAll()
		steps(w)
	})
}

// launch starts a command as a script does. Its arguments are the words of line.
func (w *world) launch(d *device, line string) *command {
	return w.begin(d, strings.NewReader(""), strings.Fields(line)...)
}

// awaitEnd returns the screen of a command that has ended.
func (w *world) awaitEnd(c *command) string {
	w.t.Helper()
	select {
	case <-c.ended:
	case <-time.After(patience):
		w.t.Fatalf("%s has not ended after %s:\n%s", c, patience, c.indentScreen())
	}
	return c.screen.String()
}

// expect runs a command, and checks its exit code and that its screen matches all patterns. It returns the screen.
func (w *world) expect(d *device, exit int, line string, patterns ...string) string {
	w.t.Helper()
	c := w.launch(d, line)
	screen := w.awaitEnd(c)
	if c.exit != exit {
		w.t.Fatalf("%s has exit code %d, want %d:\n%s", c, c.exit, exit, c.indentScreen())
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(screen) {
			w.t.Fatalf("%s has not printed %q:\n%s", c, pattern, c.indentScreen())
		}
	}
	return screen
}

// awaitText waits until the screen of a command matches a pattern, and returns the last group of the match.
func (w *world) awaitText(c *command, pattern string) string {
	w.t.Helper()
	matcher := regexp.MustCompile("(?m)" + pattern)
	tired := time.After(patience)
	for {
		if match := matcher.FindStringSubmatch(c.screen.String()); match != nil {
			return match[len(match)-1]
		}
		select {
		case <-c.screen.changed:
		case <-tired:
			w.t.Fatalf("%s has not printed %q:\n%s", c, pattern, c.indentScreen())
		}
	}
}

// capture runs a command that must succeed, and returns the last group of the match of a pattern.
func (w *world) capture(d *device, line, pattern string) string {
	w.t.Helper()
	match := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(w.expect(d, exitDone, line, pattern))
	return match[len(match)-1]
}

// repeatUntil runs a command once a second until its screen matches a pattern, and returns that screen.
func (w *world) repeatUntil(d *device, line, pattern string) (screen string) {
	w.t.Helper()
	w.waitFor(fmt.Sprintf("%q from %s", pattern, line), func() bool {
		screen = w.awaitEnd(w.launch(d, line))
		return regexp.MustCompile("(?m)" + pattern).MatchString(screen)
	})
	return screen
}

func (w *world) waitFor(what string, isDone func() bool) {
	w.t.Helper()
	for end := time.Now().Add(patience); !isDone(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			w.t.Fatalf("waited in vain for %s", what)
		}
	}
}

// refute fails the test if a screen has a text.
func (w *world) refute(screen, text string) {
	w.t.Helper()
	if strings.Contains(screen, text) {
		w.t.Errorf("the screen has %q:\n%s", text, screen)
	}
}

// addServer adds a device at home on which a daemon runs.
func (w *world) addServer(name string) *device {
	d := w.addDevice(name, w.home)
	w.launchDaemon(d)
	return d
}

func (w *world) launchDaemon(d *device) {
	d.id = w.awaitText(w.launch(d, "daemon --json"), `"peer_id":"(\w+)"`)
}

// saveFile writes a file of a user, and returns its absolute path.
func (w *world) saveFile(d *device, name, text string) string {
	path := filepath.Join(d.dir, name)
	w.must(os.MkdirAll(filepath.Dir(path), 0o755))
	w.must(os.WriteFile(path, []byte(text), 0o644))
	w.must(os.Chtimes(path, time.Now(), time.Now())) // the system uses the real clock
	return path
}
