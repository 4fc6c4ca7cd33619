package household

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// An errand is something that Bob does in TestCommandsAtOnce, with one command or with several of the same kind.
type errand struct {
	name       string
	stays      bool // without a daemon, it runs until Ctrl-C
	hasCode    bool // a restart may end it, because a second attempt would have another code
	needsGroup bool // so it needs a daemon from the beginning
	takesAll   bool // a second one would have nothing to do

	// prepare makes the files, whose names begin with subject, and returns the lines to type.
	prepare func(s *sitting, subject string) []string
	// check does Ann's part, and reports whether the first command has had its effect. Bob's files are compared in any case.
	check func(s *sitting, subject string, c *command) bool
}

var errands = []errand{
	{
		name:    "get",
		prepare: func(s *sitting, subject string) []string { return s.prepareGets(subject, 1) },
		check:   showsText("^saved "),
	},
	{
		name:    "gets",
		prepare: func(s *sitting, subject string) []string { return s.prepareGets(subject, 4) },
		check:   showsText("^saved "),
	},
	{
		name:    "add",
		stays:   true,
		prepare: func(s *sitting, subject string) []string { return []string{"add " + s.saveLetter(s.bob, subject)} },
		check: func(s *sitting, subject string, c *command) bool {
			return s.shows(c, "^added ") && s.succeeds(s.ann, "get %s -o %s/", subject, s.ann.dir)
		},
	},
	{
		name:    "send",
		hasCode: true,
		prepare: func(s *sitting, subject string) []string {
			return []string{"send --no-link " + s.saveLetter(s.bob, subject)}
		},
		check: func(s *sitting, _ string, c *command) bool {
			const code = `^ +(\d{4}-[a-z-]+)\n`
			return s.shows(c, code) && c.isRunning() && s.succeeds(s.ann, "get %s -o %s/", s.awaitText(c, code), s.ann.dir)
		},
	},
	{
		name:     "receive",
		takesAll: true,
		prepare: func(s *sitting, subject string) []string {
			s.expect(s.ann, exitDone, "send --background --to "+s.bob.id+" "+s.saveFilm(s.ann, subject))
			return []string{"receive --yes -o " + s.bob.dir + "/"}
		},
		check: showsText("^saved "),
	},
	{
		name:  "follow",
		stays: true,
		prepare: func(s *sitting, subject string) []string {
			s.saveFilm(s.ann, subject+"/film")
			s.expect(s.ann, exitDone, "add "+subject)
			return []string{fmt.Sprintf("follow %s/%s %s/%[2]s", s.ann.id, subject, s.bob.dir)}
		},
		check: func(s *sitting, subject string, _ *command) bool { return s.awaitFile(s.bob, subject+"/film") },
	},
	{
		name:  "sync",
		stays: true,
		prepare: func(s *sitting, subject string) []string {
			s.saveLetter(s.bob, subject+"/letter")
			return []string{fmt.Sprintf("sync %s/%s", s.bob.dir, subject)}
		},
		check: func(s *sitting, subject string, c *command) bool {
			const code = `(?s).*p2pshare sync (\d\S+)\s`
			return s.shows(c, code) && s.succeeds(s.ann, "sync %s %s/%s", s.awaitText(c, code), s.ann.dir, subject) &&
				s.awaitFile(s.ann, subject+"/letter")
		},
	},
	{
		name: "find",
		prepare: func(s *sitting, subject string) []string {
			s.expect(s.ann, exitDone, "add "+s.saveLetter(s.ann, subject+"-letter"))
			return []string{"find " + subject + "-letter"}
		},
		check: showsText("-letter "),
	},
	{
		name: "ls",
		prepare: func(s *sitting, subject string) []string {
			s.expect(s.bob, exitDone, "add --exit "+s.saveLetter(s.bob, subject))
			return []string{"ls"}
		},
		check: func(s *sitting, subject string, c *command) bool { return s.shows(c, subject) },
	},
	{
		name: "rm",
		prepare: func(s *sitting, subject string) []string {
			paths := s.saveLetter(s.bob, subject+"-a") + " " + s.saveLetter(s.bob, subject+"-b")
			s.expect(s.bob, exitDone, "add --exit "+paths)
			return []string{"rm " + paths}
		},
		check: func(s *sitting, subject string, c *command) bool {
			return s.shows(c, `(?s)^removed .*^removed `) && !strings.Contains(s.awaitEnd(s.run(s.bob, "ls")), subject+"-")
		},
	},
	{
		name:       "pin",
		needsGroup: true,
		prepare:    func(s *sitting, subject string) []string { return []string{"pin --wait " + s.saveFilm(s.bob, subject)} },
		check:      showsText("you can delete"),
	},
}

func (s *sitting) prepareGets(subject string, count int) (lines []string) {
	for i := range count {
		name := fmt.Sprint(subject, "-", i)
		s.expect(s.ann, exitDone, "add "+s.saveFilm(s.ann, name))
		lines = append(lines, fmt.Sprintf("get %s/%s -o %s/", s.ann.id, name, s.bob.dir))
	}
	return lines
}

func (s *sitting) saveLetter(d *device, name string) string {
	return s.saveOldFile(d, name, name, 0o644)
}

// saveFilm writes a file whose download takes some seconds.
func (s *sitting) saveFilm(d *device, name string) string {
	return s.saveOldFile(d, name, name+makeNoise(600_000), 0o644)
}

func showsText(pattern string) func(*sitting, string, *command) bool {
	return func(s *sitting, _ string, c *command) bool { return s.shows(c, pattern) }
}

// shows reports whether a command prints a text while a person still waits for it.
func (s *sitting) shows(c *command, pattern string) bool {
	return awaitScreen(c, regexp.MustCompile("(?m)"+pattern), patience)
}

func (s *sitting) succeeds(d *device, format string, args ...any) bool {
	c := s.run(d, format, args...)
	awaitExit(c, patience)
	return describeExit(c).isExpected
}

// awaitFile reports whether a file arrives while a person still waits for it.
func (s *sitting) awaitFile(d *device, name string) bool {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(time.Second) {
		if d.readFiles()[name] != "" {
			return true
		}
	}
	return false
}
