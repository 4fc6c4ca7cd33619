package e2e

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var onlyStories = flag.String("stories", "", "in TestGrownDeviceActsLikeANewOne: a pattern for the names of the stories to tell")

// TestGrownDeviceActsLikeANewOne tells the same stories in two offices. In one, Ann's device gets a ballast of real
// size. In the other, the ballast has one thing of each kind. The stories must end alike: with the same exit codes,
// and the same files on each device. So they need no expected values. With -v, the test prints each outcome.
func TestGrownDeviceActsLikeANewOne(t *testing.T) {
	t.Parallel()
	lab.NewNetwork(t) // skips the test without root

	var young, grown []*telling
	var both sync.WaitGroup // the two offices mostly wait, so they count as one parallel test
	both.Go(func() { t.Run("new", func(t *testing.T) { young = tellStories(t, newOffice(t, 0)) }) })
	both.Go(func() { t.Run("grown", func(t *testing.T) { grown = tellStories(t, newOffice(t, 100)) }) })
	both.Wait()

	for i, s := range young {
		switch {
		case s.isStuck:
			t.Errorf("%s: does not even work on a new device:\n%s", s.title, s.log.String())
		case grown != nil && !slices.Equal(s.outcome, grown[i].outcome):
			t.Errorf("%s: ends differently\nonly on the new device:\n%sonly on the grown one:\n%sthe grown one's commands:\n%s",
				s.title, linesOnlyIn(s, grown[i]), linesOnlyIn(grown[i], s), grown[i].log.String())
		default:
			t.Logf("%s, in %v:\n%s", s.title, s.took.Round(time.Millisecond), strings.Join(s.outcome, "\n"))
		}
	}
}

func linesOnlyIn(s, other *telling) string {
	var lines strings.Builder
	for _, line := range s.outcome {
		if !slices.Contains(other.outcome, line) {
			fmt.Fprintf(&lines, "  %s\n", line)
		}
	}
	return lines.String()
}

// story is something that people do in two steps. tell does the first, and returns the second.
//
// In paths, texts and commands, % stands for a word that no other telling has. A name without it meets the ballast.
type story struct {
	name string
	when timing // the soak set tells each story with all timings
	tell func(s *telling, ann, bob, cat *actor) (ending func())
}

// timing says when a story is told.
type timing int

const (
	early     timing = 1 << iota // it begins before the ballast, and ends after it
	late                         // it begins after the ballast
	restarted                    // it begins before the ballast, and ends after a restart

	attended // a command runs through the story, and would take the place of a daemon that restarts
)

func (s story) isTold(when timing) bool {
	if when == restarted && s.when&attended != 0 {
		return false
	}
	return s.when&when != 0 || testset.Soak()
}

var timingNames = map[timing]string{early: "begun early", late: "begun late", restarted: "restarted"}

// tellStories tells one story at a time, so that none depends on the speed of another.
func tellStories(t *testing.T, o *office) (all []*telling) {
	wanted := regexp.MustCompile(*onlyStories)
	begin := func(when timing) (begun []*telling) {
		for _, story := range slices.Concat(storiesOfShares, storiesOfOtherWays, storiesOfPins) {
			if wanted.MatchString(story.name) && story.isTold(when) {
				s := &telling{t: t, office: o, title: story.name + " (" + timingNames[when] + ")", mark: fmt.Sprintf("x%03dx", len(all))}
				s.step(func() { s.ending = story.tell(s, s.actor(o.ann), s.actor(o.bob), s.actor(o.cat)) })
				all = append(all, s)
				begun = append(begun, s)
			}
		}
		return begun
	}
	end := func(begun []*telling) {
		for _, s := range begun {
			s.step(s.ending)
			s.noteFiles()
		}
	}

	first := begin(early)
	last := begin(restarted)
	o.grow()
	end(first)
	end(begin(late))
	o.restart()
	end(last)
	return all
}

// telling is one story with one timing in one office. It has a directory of its own on each device.
type telling struct {
	t      *testing.T
	office *office
	title  string
	mark   string // replaces %
	ending func()
	writes int

	outcome []string        // what is compared
	log     strings.Builder // commands and their messages, for a person who reads a failure
	isStuck bool            // a step has failed that the rest needs
	took    time.Duration
}

// step runs a part of the story, which giveUp may end.
func (s *telling) step(part func()) {
	if s.isStuck {
		return
	}
	began := time.Now()
	var running sync.WaitGroup
	running.Go(part)
	running.Wait()
	s.took += time.Since(began)
}

func (s *telling) note(format string, args ...any) {
	s.outcome = append(s.outcome, fmt.Sprintf(format, args...))
}

func (s *telling) giveUp(why string) {
	s.note("stuck: %s", why)
	fmt.Fprintf(&s.log, "  stuck: %s\n", why)
	s.isStuck = true
	runtime.Goexit()
}

func (s *telling) check(err error) {
	if err != nil {
		s.giveUp(err.Error())
	}
}

func (s *telling) await(what string, holds func() bool) {
	if !eventually(s.t, holds) {
		s.giveUp("waited in vain for " + what)
	}
}

// often is ballast of the story's own: it repeats something n times in the grown office, and does it once in the new one.
func (s *telling) often(n int, do func(i int)) {
	for i := range s.office.count(n) {
		do(i)
	}
}

// takeLogo returns the text of a file that many shares of the ballast have, and no other telling.
func (s *telling) takeLogo() string {
	if s.office.logosUsed == logos {
		s.t.Error("the ballast needs more logos")
	}
	s.office.logosUsed++
	return logoText(s.office.logosUsed - 1)
}

func (s *telling) expand(text string) string { return strings.ReplaceAll(text, "%", s.mark) }

// storyTime is before the times of the files that stories write. It lies so far back that no clock reaches it by chance.
var storyTime = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

var datePattern = regexp.MustCompile(`\d{4}-\d\d-\d\d`)

// fillerFiles is the number of files that actor.fill writes in the grown office.
const fillerFiles = 10_500

// noteFiles adds the files of the telling on all devices to its outcome.
func (s *telling) noteFiles() {
	for _, d := range s.office.workplaces() {
		root := s.actor(d).Dir
		lab.NoError(s.t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			name := d.name + " has " + datePattern.ReplaceAllString(strings.TrimPrefix(path, root+"/"), "DATE")
			switch {
			case e.Name() == lab.OldVersions: // has records with IDs and times
				return fs.SkipDir
			case e.Name() == "filler":
				s.noteFiller(name, path)
				return fs.SkipDir
			case e.IsDir() || strings.HasPrefix(e.Name(), ".Probe-"):
				return nil
			}
			s.note("%s: %s", name, describeFile(path))
			return nil
		}))
	}
}

func (s *telling) noteFiller(name, dir string) {
	files, _ := os.ReadDir(dir) // an error shows as a wrong number
	if len(files) == s.office.count(fillerFiles) {
		s.note("%s: all files", name)
	} else if len(files) > 0 {
		s.note("%s: %d files", name, len(files))
	}
}

func describeFile(path string) string {
	if target, err := os.Readlink(path); err == nil {
		return "a link to " + filepath.Base(target)
	}
	info, err := os.Stat(path)
	if err != nil {
		return err.Error()
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}

	changed := "the time of its arrival"
	if info.ModTime().Year() == storyTime.Year() {
		changed = info.ModTime().UTC().Format(time.DateTime)
	}
	return fmt.Sprintf("%q, %v, %s", text, info.Mode(), changed)
}

// actor is a person in a telling. Paths are relative to the telling's directory on that person's device.
type actor struct {
	workplace
	s     *telling
	stdin string
}

func (s *telling) actor(d *workplace) *actor {
	p := *d.Peer
	p.Dir = filepath.Join(d.Dir, s.mark)
	lab.NoError(s.t, os.MkdirAll(p.Dir, 0o755))
	return &actor{workplace: workplace{Peer: &p, name: d.name, id: d.id}, s: s}
}

func (a *actor) path(file string) string { return filepath.Join(a.Dir, a.s.expand(file)) }

// write writes a file with a time of its own. It replaces the file in one step, so that no watch sees half of it.
func (a *actor) write(file, text string) { a.writeWithMode(file, text, 0o644) }

func (a *actor) writeWithMode(file, text string, mode fs.FileMode) {
	a.s.writes++
	draft := a.Dir + ".draft"
	a.s.check(os.WriteFile(draft, []byte(a.s.expand(text)), mode))
	a.s.check(os.Chtimes(draft, time.Time{}, storyTime.Add(time.Duration(a.s.writes)*time.Minute)))
	a.s.check(os.MkdirAll(filepath.Dir(a.path(file)), 0o755))
	a.s.check(os.Rename(draft, a.path(file)))
}

// touch gives a file a new time, which differs with i.
func (a *actor) touch(file string, i int) {
	a.s.check(os.Chtimes(a.path(file), time.Time{}, storyTime.Add(time.Duration(i+1)*24*time.Hour)))
}

// fill makes a folder large, but only in the grown office.
func (a *actor) fill(dir string) {
	a.s.office.writeMany(&a.workplace, a.s.expand(dir)+"/filler/%d", a.s.office.count(fillerFiles))
}

func (a *actor) remove(file string) { a.s.check(os.RemoveAll(a.path(file))) }

func (a *actor) link(file, target string) { a.s.check(os.Symlink(a.s.expand(target), a.path(file))) }

// awaitText waits until a file has this text.
func (a *actor) awaitText(file, text string) {
	a.s.await(a.name+"'s "+file, func() bool {
		has, _ := os.ReadFile(a.path(file))
		return string(has) == a.s.expand(text)
	})
}

func (a *actor) awaitGone(file string) {
	a.s.await("the end of "+a.name+"'s "+file, func() bool { return !lab.Exists(a.path(file)) })
}

// typing returns the same person, whose commands read these lines.
func (a *actor) typing(lines []string) *actor {
	return &actor{a.workplace, a.s, a.s.expand(strings.Join(lines, "\n"))}
}

// args splits a command line into words, and appends further arguments whole.
func (a *actor) args(line string, more []string) []string {
	args := append(strings.Fields(line), more...)
	for i := range args {
		args[i] = a.s.expand(args[i])
	}
	return args
}

// run runs a command, whose result is not compared.
func (a *actor) run(line string, more ...string) answer {
	args := a.args(line, more)
	got := a.s.office.run(&a.workplace, a.stdin, args...)
	fmt.Fprintf(&a.s.log, "  %s$ %.200s: exit %d\n%.600s", a.name, strings.Join(args, " "), got.code, got.stderr)
	return got
}

// must runs a command without which the story would show nothing.
func (a *actor) must(line string, more ...string) answer {
	got := a.run(line, more...)
	if got.code != 0 {
		a.s.giveUp(fmt.Sprintf("%s$ %s: exit %d", a.name, line, got.code))
	}
	return got
}

// try runs a command that may fail, and adds its exit code to the outcome. The further arguments, such as codes, may
// differ between the offices.
func (a *actor) try(line string, more ...string) answer {
	got := a.run(line, more...)
	a.s.note("%s$ %s: exit %d", a.name, line, got.code)
	return got
}

// find adds the results with the telling's own names to the outcome. It asks again only if a device has said that it had no
// time for all of its folders, as on a busy machine.
func (a *actor) find(words string) {
	var got answer
	a.s.await(a.name+"'s whole search for "+words, func() bool {
		got = a.run("find " + words)
		keys := ""
		for _, e := range got.events {
			keys += fmt.Sprint(e["why_keys"], e["key"]) // a search without results has the keys in its notes
		}
		return !strings.Contains(keys, "search.unfinished") && !strings.Contains(keys, "search.busy")
	})
	a.s.note("%s$ find %s: exit %d", a.name, words, got.code)
	a.noteRows("find "+words, got, "name")
}

// list is like try, and also adds some fields of the lines that are about the telling's own names.
func (a *actor) list(line string, fields ...string) { a.noteRows(line, a.try(line), fields...) }

func (a *actor) noteRows(line string, got answer, fields ...string) {
	var rows []string
	for _, e := range got.events {
		if !strings.Contains(e.Text(fields[0]), a.s.mark) {
			continue
		}
		var row []any
		for _, field := range fields {
			row = append(row, e[field])
		}
		rows = append(rows, fmt.Sprintf("%s$ %s: lists %v", a.name, line, row))
	}
	slices.Sort(rows)
	a.s.outcome = append(a.s.outcome, rows...)
}

// decline runs a command in a terminal, answers no if it asks, and adds to the outcome whether it did.
func (a *actor) decline(line string) {
	term := a.OnTerminal(a.s.t, 200, func(*exec.Cmd) {}, a.args(line, nil)...)
	ended := make(chan int)
	go func() { ended <- term.End() }()

	for asked := false; ; {
		screen, more := term.Shown.After(0)
		if !asked && strings.Contains(strings.ToLower(screen), "[y/n") {
			asked = true
			term.Write(a.s.t, "n\n")
		}
		select {
		case <-more:
		case code := <-ended:
			a.s.note("%s$ %s: in a terminal, asks: %t, exit %d", a.name, line, asked, code)
			fmt.Fprintf(&a.s.log, "  %s$ %s\n%s", a.name, line, term.Shown.String())
			return
		}
	}
}

// browse downloads the folder behind a link in a browser, and unpacks it.
func (a *actor) browse(link string) {
	browser := &scene{t: a.s.t, host: a.Netns, bob: &person{Peer: a.Peer}}
	got := takeInBrowser(browser, link)
	a.s.note("%s's browser gets everything: %t", a.name, got.ok)
	fmt.Fprintf(&a.s.log, "  %s's browser: %.600s\n", a.name, got.screen)
}
