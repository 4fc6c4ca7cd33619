package household

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing/synctest"
	"time"
)

// patience is how long a person waits for the result of a command.
const patience = 3 * time.Minute

// questions lists what people answer, with equal chances. An empty answer is Enter alone.
var questions = []struct {
	pattern *regexp.Regexp
	answers []string
}{
	{regexp.MustCompile(`Search the internet`), []string{"n"}}, // the public networks are not simulated
	{regexp.MustCompile(`^Keep that.*\?`), []string{"", "n"}},
	{regexp.MustCompile(`^Replace .* with it\?`), []string{""}}, // the checker does not know this way to lose a file
	{regexp.MustCompile(`^which one\?`), []string{"", "1", "2"}},
	{regexp.MustCompile(`^Download ".*"\?`), []string{"", "n"}},
	{offerQuestionPattern, []string{"y"}},
	{regexp.MustCompile(`^Save the download as`), []string{"", "n"}},
	{regexp.MustCompile(`^Give the name to`), []string{"", "y"}},
	{regexp.MustCompile(`^Share (it|them) (on|beyond) this network too\?`), []string{"", "y"}},
	{regexp.MustCompile(`^(Pin the empty folder|Unpin it)`), []string{"", "y"}},
	{regexp.MustCompile(`^Include (it|them) all the same\?`), []string{"y"}}, // the checker expects each named path to be passed on
	{regexp.MustCompile(`^accept\?`), []string{"y"}},
}

// typeCommand runs a command, mostly in a terminal, until it ends or only serves. The person then follows its hints.
func (w *world) typeCommand(d *device, args ...string) *command {
	var input io.Reader
	if w.happens(0.2) {
		input = strings.NewReader("")
	}
	return w.finish(w.begin(d, input, args...))
}

// typeLine runs a command as it was printed, which may begin with echo and a pipe.
func (w *world) typeLine(d *device, line string) *command {
	var input io.Reader
	if echo, rest, isPiped := strings.Cut(line, " | "); isPiped {
		input = strings.NewReader(strings.TrimPrefix(echo, "echo "))
		line = rest
	}
	return w.finish(w.begin(d, input, splitWords(line)[1:]...))
}

// begin starts a command in the user's folder.
func (w *world) begin(d *device, input io.Reader, args ...string) *command {
	w.must(os.Chdir(d.dir))
	c := d.start(input, args...)
	w.story.tellCommand(c, input != nil)
	return c
}

// finish waits for the result of a command, and follows its hints.
func (w *world) finish(c *command) *command {
	w.await(c)
	w.check.lookAround()
	w.followHints(c, 0)
	return c
}

// await answers the questions of a command until it ends or only serves.
func (w *world) await(c *command) {
	tired := time.After(patience)
	for {
		synctest.Wait()
		if w.answerQuestion(c) {
			continue
		}
		if !c.isRunning() || isServing(c.verb(), c.screen.String()) {
			w.noteExit(c)
			return
		}
		select {
		case <-c.ended:
		case <-c.screen.changed:
		case <-tired:
			w.story.fail(hangs, c, "%s has no result after %s", c, patience)
			c.pressCtrlC()
			return
		}
	}
}

// answerQuestion answers the question that a command asks now. It returns false if there is none.
func (w *world) answerQuestion(c *command) bool {
	question := findQuestion(c.screen.String())
	if question == "" || !c.isRunning() {
		return false
	}
	w.must(os.Chdir(c.device.dir))
	for _, q := range questions {
		if q.pattern.MatchString(question) {
			w.noteOutcome(questionDiffers, c, "%s of %s asks %q", c.verb(), c.device.name, q.pattern)
			answer := pick(w, q.answers)
			w.story.tell("    %s%s", question, answer)
			c.typeLine(answer)
			synctest.Wait()
			return true
		}
	}
	w.t.Fatalf("%s asks %q: add it to the table of questions", c, question)
	return false
}

// pressCtrlC ends a command. It may stay for a while, because other commands use its peer.
func (w *world) pressCtrlC(c *command) {
	w.story.tell("%s presses Ctrl-C in: %s", c.device.name, strings.Join(c.args, " "))
	c.pressCtrlC()
	c.device.changed = time.Now()
	w.pause(2 * time.Second)
	w.followHints(c, 0)
}
