package household

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// results is what a cut must not change.
type results struct {
	facts   map[string]fact  // by their subjects, such as "bob's get"
	entries map[string]entry // the files, folders and links of the receivers, by paths that begin with the device
	// isEndUnknown is true if the sender has said that it does not know the end. Its facts about the end are then not compared.
	isEndUnknown bool
}

type fact struct {
	text       string
	isExpected bool // an undisturbed story must end so
	isAboutEnd bool // the sender learns it from the last message, which can always be lost
}

type entry struct {
	kind     fs.FileMode
	content  string // a hash, or the target of a link
	mode     fs.FileMode
	modified string // empty for a link, and for a time that the receiver has made
}

func newResults() *results { return &results{facts: map[string]fact{}, entries: map[string]entry{}} }

var (
	errorPattern = regexp.MustCompile(`(?m)^(?:error|p2pshare): (.*)`)
	// chancePattern matches the words of an error that are different in each telling: IDs, codes, paths and numbers.
	chancePattern = regexp.MustCompile(`[^\s(]*\d[^\s:,;)]*`)
)

func subjectOf(c *command) string { return c.device.name + "'s " + c.verb() }

func describeExit(c *command) fact {
	if c.isRunning() {
		return fact{text: "still runs"}
	}

	text := fmt.Sprint("exits with ", c.exit)
	if errors := findAll(errorPattern, c.screen.String()); len(errors) > 0 && c.exit != exitDone {
		text += " (" + chancePattern.ReplaceAllString(errors[len(errors)-1], "…") + ")"
	}
	return fact{text: text, isExpected: c.exit == exitDone}
}

// recordExit waits for the end of a command.
func (g *telling) recordExit(c *command) {
	awaitExit(c, cutPatience)
	g.results.facts[subjectOf(c)] = describeExit(c)
}

// recordAnswer records the answer to a question, and the one that an undisturbed story must have.
func (g *telling) recordAnswer(question string, got, expected bool) {
	g.results.facts[question] = fact{text: yesOrNo[got], isExpected: got == expected}
}

var yesOrNo = map[bool]string{true: "yes", false: "no"}

var (
	unknownEndPattern = regexp.MustCompile(`(?i)\bunknown\b|not known`)
	stoppedPattern    = regexp.MustCompile(`(?m)^.*\bbob\b.* stopped`)
)

// recordNews waits until the sender has heard of the end, and records what it was told.
func (g *telling) recordNews(sender *command, good *regexp.Regexp) {
	hasGoodNews := awaitScreen(sender, good, g.stopCounting()+newsTime)
	screen := sender.screen.String()
	g.results.isEndUnknown = !hasGoodNews && unknownEndPattern.MatchString(screen)
	g.results.facts[subjectOf(sender)+" reports the arrival:"] = fact{text: yesOrNo[hasGoodNews], isExpected: hasGoodNews, isAboutEnd: true}
	g.recordAnswer(subjectOf(sender)+` says "stopped":`, stoppedPattern.MatchString(screen), false)
}

// recordSendersExit records the end of a sender that exits when its files have arrived.
func (g *telling) recordSendersExit(sender *command) {
	awaitExit(sender, newsTime)
	exit := describeExit(sender)
	exit.isAboutEnd = true
	g.results.facts[subjectOf(sender)] = exit
}

// recordFiles records all that is in the folder of a user, including hidden files. It skips the records that follow and sync keep
// there, because they have IDs in them.
func (g *telling) recordFiles(d *device) {
	g.must(filepath.WalkDir(d.dir, func(path string, _ fs.DirEntry, err error) error {
		isRecord := filepath.Base(filepath.Dir(path)) == ".p2pshare-old" && strings.HasPrefix(filepath.Base(path), ".")
		if err == nil && path != d.dir && !isRecord {
			g.results.entries[strings.TrimPrefix(path, g.dir+"/")], err = readEntry(path)
		}
		return err
	}))
}

func readEntry(path string) (entry, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return entry{}, err
	}

	e := entry{kind: info.Mode().Type(), mode: info.Mode().Perm()}
	if info.ModTime().Year() == longAgo.Year() {
		e.modified = info.ModTime().UTC().Format(time.DateTime)
	}

	switch {
	case e.kind == fs.ModeSymlink:
		e.content, err = os.Readlink(path)
	case e.kind.IsRegular():
		var data []byte
		data, err = os.ReadFile(path)
		e.content = fmt.Sprintf("%.4x", sha256.Sum256(data))
	}
	return e, err
}

// listFailures returns the facts with which an undisturbed story must not end. A comparison with such a story would be empty.
func (r *results) listFailures() (failures []string) {
	for _, subject := range slices.Sorted(maps.Keys(r.facts)) {
		if !r.facts[subject].isExpected {
			failures = append(failures, subject+" "+r.facts[subject].text)
		}
	}
	return failures
}

// describeBeside returns the differences from other results, or "". It names no paths, so that equal faults get equal texts.
func (r *results) describeBeside(want *results) string {
	found := map[string]bool{}
	for subject, f := range r.facts {
		isExcused := f.isAboutEnd && r.isEndUnknown
		if f != want.facts[subject] && !isExcused {
			found[subject+" "+f.text] = true
		}
	}

	for _, entries := range []map[string]entry{r.entries, want.entries} {
		for path := range entries {
			if difference := compareEntries(r.entries[path], want.entries[path]); difference != "" {
				device, _, _ := strings.Cut(path, "/")
				found[device+" "+difference] = true
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(found)), "; ")
}

// compareEntries takes the zero value for an entry that does not exist.
func compareEntries(got, want entry) string {
	switch {
	case got == want:
		return ""
	case want == entry{}:
		return "has further files"
	case want.kind == fs.ModeSymlink:
		return "lacks a link"
	case got == entry{}:
		return "lacks files"
	case got.kind != want.kind || got.content != want.content:
		return "has other bytes"
	case got.mode != want.mode:
		return "has other modes"
	}
	return "has other times"
}

func (r *results) String() string {
	var b strings.Builder
	for _, subject := range slices.Sorted(maps.Keys(r.facts)) {
		fmt.Fprintf(&b, "result: %s %s\n", subject, r.facts[subject].text)
	}
	for _, path := range slices.Sorted(maps.Keys(r.entries)) {
		e := r.entries[path]
		fmt.Fprintf(&b, "result: %v %19s %s %s\n", e.kind|e.mode, e.modified, path, e.content)
	}
	return b.String()
}
