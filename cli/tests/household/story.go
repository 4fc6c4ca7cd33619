package household

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// FaultKind is a kind of broken promise.
type FaultKind string

const (
	noFault FaultKind = ""

	fileLost    FaultKind = "lost: a person's file is gone"
	folderMixed FaultKind = "lost: a download is mixed into a person's folder"

	lastVersionLost    FaultKind = "lost: the last safe version"
	lostToOtherJob     FaultKind = "lost: the last safe version, to another person's job"
	lostToEmptyFolder  FaultKind = "lost: the last safe version, to an empty mount point"
	earlierVersionLost FaultKind = "lost: an earlier safe version"

	firstThinned        FaultKind = "lost: the first version, to the calendar"
	lostToCalendar      FaultKind = "lost: a version that the calendar keeps"
	lostToFullDisk      FaultKind = "lost: a version, to a full disk"
	lostToCapacity      FaultKind = "lost: a version, to a lower capacity"
	lostToFailedPin     FaultKind = "lost: a version, to a pin that fails"
	lostToOtherName     FaultKind = "lost: a version, to the pin of another name"
	lostToPin           FaultKind = "lost: a version, to a pin that may not displace it"
	lostToUnpinOfOther  FaultKind = "lost: a version, to the unpin of another one"
	lostAfterUndo       FaultKind = "lost: a version whose name was pinned again within a day"
	versionBroken       FaultKind = "lost: a listed version does not come back"
	displacedNeedlessly FaultKind = "lost: more versions than a pin needs"
	displacedSilently   FaultKind = "untrue: a pin does not name what it displaces"
	deletionAdvised     FaultKind = "untrue: you can delete"
	firstUntrue         FaultKind = "untrue: the first version"
	currentWrong        FaultKind = "untrue: the current version after an unpin"
	unpinIgnored        FaultKind = "untrue: a version is deleted"
	pinRefused          FaultKind = "refused: a pin that fits"
	editCostsMuch       FaultKind = "wasted: a small edit takes much room"
	remedyMissing       FaultKind = "blocked: a pin without room names no remedy"

	leakInOtherPlace  FaultKind = "leak: on another local network"
	leakAfterJoin     FaultKind = "leak: beyond the local network, after a join"
	leakThroughCopy   FaultKind = "leak: beyond the local network, through a copy"
	leakThroughFolder FaultKind = "leak: a restricted file, through its folder"
	leakThroughOffer  FaultKind = "leak: a later file, through an offer"
	leakToOtherPeople FaultKind = "leak: outside the audience"
	leakAfterExpiry   FaultKind = "leak: after the expiry"
	leakAfterEnd      FaultKind = "leak: after rm or Ctrl-C"
	leakUnpromised    FaultKind = "leak: never shared"
	downloadListed    FaultKind = "leak: a download is listed"
	widerThanTyped    FaultKind = "leak: a flag is ignored"

	leakToStranger FaultKind = "leak: a name brings more than add has shared"
	leakByID       FaultKind = "leak: an ID brings a file that is not public"
	leakToGuest    FaultKind = "leak: a guest gets more than the link"
	leakToReceiver FaultKind = "leak: a receiver gets more than was sent"
	leakToGroup    FaultKind = "leak: a group gets more than was pinned"
	codeWorksTwice FaultKind = "leak: a code works twice"
	shareUnlisted  FaultKind = "blocked: a share is no longer listed"
	besideRefused  FaultKind = "refused: a command that would work alone"

	gapUnsaid       FaultKind = "untrue: a folder lacks files without a word"
	notFoundUntrue  FaultKind = "untrue: not found"
	sentUntrue      FaultKind = "untrue: sent"
	promiseBroken   FaultKind = "blocked: a promised file does not arrive"
	newestMissing   FaultKind = "blocked: a name does not bring its newest safe version"
	commandFails    FaultKind = "blocked: a printed command fails"
	leftOutHarmless FaultKind = "refused: a harmless file is left out"
	wordsRefused    FaultKind = "refused: ordinary words"
	copyRefused     FaultKind = "refused: a download that would lose nothing"
	scriptRefused   FaultKind = "refused: the second run of a script"
	hangs           FaultKind = "blocked: a command hangs"
)

// Story is what has happened in one history.
type Story struct {
	// Faults has the first fault of each kind and command, in order.
	Faults []Fault
	// Counts says how often each check had something to check.
	Counts map[string]int

	began    time.Time
	lines    []storyLine
	outcomes []outcome
}

// Fault is a broken promise.
type Fault struct {
	Kind FaultKind

	text    string
	command *command
	after   int // the number of lines of the story before it
}

type storyLine struct {
	text     string
	command  *command // may be nil
	isDetail bool
}

func newStory() *Story { return &Story{Counts: map[string]int{}, began: time.Now()} }

func (s *Story) tell(format string, args ...any) {
	s.lines = append(s.lines, storyLine{text: s.stamp() + fmt.Sprintf(format, args...)})
}

// beginChapter adds a heading, from which the seconds count again.
func (s *Story) beginChapter(title string) {
	s.began = time.Now()
	s.lines = append(s.lines, storyLine{text: title})
}

func (s *Story) tellCommand(c *command, isScript bool) {
	s.Counts["commands of people"]++
	text := s.stamp() + c.String()
	if isScript {
		text += " | cat"
	}
	s.lines = append(s.lines, storyLine{text: text, command: c})
}

// keepScreen adds a command that only the long form of the story shows.
func (s *Story) keepScreen(c *command) {
	s.lines = append(s.lines, storyLine{text: s.stamp() + c.String(), command: c, isDetail: true})
}

func (s *Story) stamp() string { return fmt.Sprintf("%4.0fs  ", time.Since(s.began).Seconds()) }

func (s *Story) fail(kind FaultKind, c *command, format string, args ...any) {
	if !slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == kind && f.command.verb() == c.verb() }) {
		s.Faults = append(s.Faults, Fault{kind, fmt.Sprintf(format, args...), c, len(s.lines)})
	}
}

func (f Fault) String() string { return fmt.Sprintf("%s: %s", f.Kind, f.text) }

// StepsUntil returns the steps before a fault, and the screen of its command. With allScreens, it has those of all commands.
func (s *Story) StepsUntil(f Fault, allScreens bool) string {
	var b strings.Builder
	for _, line := range s.lines[:f.after] {
		isShown := allScreens || line.command == f.command
		if isShown || !line.isDetail {
			fmt.Fprintln(&b, line.text)
		}
		if isShown && line.command != nil {
			b.WriteString(line.command.indentScreen())
		}
	}
	return b.String()
}

// longWordPattern matches IDs and the codes of links. Their beginning is enough to tell them apart.
var longWordPattern = regexp.MustCompile(`([\w-]{14})[\w-]{30,}`)

func shorten(text string) string { return longWordPattern.ReplaceAllString(text, "$1…") }

func (c *command) String() string {
	line := strings.Join(c.spelled, " ")
	if c.linkedDir != "" {
		line = "cd " + c.linkedDir + "; " + line
	}
	line = strings.NewReplacer(c.device.dir, "~", filepath.Dir(c.device.dir), "").Replace(line)
	return c.device.name + "$ " + shorten(line)
}

// progressPattern matches the lines of progress, and those of QR codes.
var progressPattern = regexp.MustCompile(`^(looking|asking|searching|dialling|fetching|verifying|writing|hashing|note: copying|\{"event":"progress"|\n|\x1b\[30;107m)`)

func (c *command) indentScreen() string {
	var b strings.Builder
	for line := range strings.Lines(c.screen.String()) {
		if !progressPattern.MatchString(line) {
			fmt.Fprintf(&b, "         | %s\n", shorten(strings.TrimSuffix(line, "\n")))
		}
	}
	return b.String()
}
