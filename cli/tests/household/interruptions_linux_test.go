package household

// TestInterruptions tells each story undisturbed, and again with a cut after one of its messages. The results must be equal.
//
//	interruptions_linux_test.go          which tellings there are, and the report
//	interruptions_telling_linux_test.go  one telling: how it counts messages, cuts and waits
//	interruptions_results_linux_test.go  what is compared
//	interruptions_stories_linux_test.go  the stories

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

var (
	onlyStory   = flag.String("story", "", "TestInterruptions tells only this story")
	onlyMessage = flag.Int("message", 0, "TestInterruptions cuts only after the message with this number")
	onlyOutage  = flag.String("cut", "", "TestInterruptions makes only this kind of cut: 6s, 45s, reset, close or half; none shows what depends on chance")
	sampleSize  = flag.Int("sample", 0, "number of cuts in each story of TestInterruptions; 0: as many as TESTS asks for; -1: all")
	showsLogs   = flag.Bool("logs", false, "like -screens, but TestInterruptions also prints each message and the debug logs of the peers")
)

// An outage is a kind of cut.
type outage string

const (
	noOutage     outage = "none"
	shortSilence outage = "6s"
	longSilence  outage = "45s"
	reset        outage = "reset"
	closing      outage = "close"
	halfMessage  outage = "half" // the connections close in the middle of the next message
)

var silences = map[outage]time.Duration{shortSilence: 6 * time.Second, longSilence: 45 * time.Second}

// A cut is an outage of the receiver after one of the messages that it sends or gets. The first one ends its handshake with the
// sender, unless they are connected already.
type cut struct {
	outage  outage
	message int
}

func TestInterruptions(t *testing.T) {
	testset.Slow(t)
	synclab.SilenceNotifications(t)
	stories := slices.DeleteFunc(slices.Clone(cutStories), func(s cutStory) bool { return *onlyStory != "" && s.name != *onlyStory })
	if len(stories) == 0 {
		t.Fatalf("there is no story %q", *onlyStory)
	}

	for _, s := range stories {
		t.Run(s.name, s.compareCuts)
	}
}

func (s cutStory) compareCuts(t *testing.T) {
	if s.quickCuts == 0 && *onlyStory == "" {
		testset.Long(t, "takes much processor time")
	}

	want := s.tellWith(t, cut{outage: noOutage})
	if *allScreens || *showsLogs {
		t.Logf("undisturbed, with %d messages:\n%s%s", want.messages, want.transcript, want.results)
	}
	if failures := want.results.listFailures(); len(failures) > 0 {
		t.Fatalf("undisturbed, %s:\n%s", strings.Join(failures, "; "), want.transcript)
	}

	cuts := chooseCuts(t, s, want.messages)
	differing := map[string][]cut{}
	var differences, unknownEnds, unreached int
	for _, c := range cuts {
		got := s.tellWith(t, c)
		difference := got.results.describeBeside(want.results)
		if difference != "" {
			differences++
			differing[difference] = append(differing[difference], c)
		} else if got.results.isEndUnknown {
			unknownEnds++
		}
		if got.messages < c.message {
			unreached++
		}
		if (*allScreens || *showsLogs) && (difference != "" || *onlyMessage != 0) {
			t.Logf("-cut %s -message %d: %s\n%s%s", c.outage, c.message, difference, got.transcript, got.results)
		}
	}

	t.Logf("%d messages; %d of %d tellings differ; %d others have an unknown end, and %d end before their cut",
		want.messages, differences, len(cuts), unknownEnds, unreached)
	for _, difference := range slices.Sorted(maps.Keys(differing)) {
		cuts := differing[difference]
		t.Errorf("%d × %s\n  cuts: %s\n  repeat: go test ./cli/tests/household -run TestInterruptions -v -story %s -cut %s -message %d -screens",
			len(cuts), difference, listCuts(cuts), s.name, cuts[0].outage, cuts[0].message)
	}
}

// chooseCuts returns the cuts that the flags and the set of tests ask for, in the order of their messages.
func chooseCuts(t *testing.T, s cutStory, messages int) (cuts []cut) {
	outages := []outage{shortSilence, longSilence, reset, closing, halfMessage}
	if only := outage(*onlyOutage); only == noOutage || slices.Contains(outages, only) {
		outages = []outage{only}
	} else if only != "" {
		t.Fatalf("-cut %s: want one of %s, or none", only, outages)
	}

	first, last := 1, messages
	if *onlyMessage != 0 {
		first, last = *onlyMessage, *onlyMessage
	}
	for message := first; message <= last; message++ {
		for _, o := range outages {
			cuts = append(cuts, cut{o, message})
		}
	}

	size := cmp.Or(*sampleSize, testset.Count(max(1, s.quickCuts), s.longCuts, s.soakCuts))
	if *onlyMessage != 0 || size < 0 || size >= len(cuts) {
		return cuts
	}
	return drawSample(cuts, size, s.name)
}

// drawSample divides the cuts into equal stretches, and takes one of each. So no step of a story is left out by chance.
func drawSample(cuts []cut, size int, story string) (sample []cut) {
	var seed [32]byte
	copy(seed[:], fmt.Sprint(cmp.Or(*firstSeed, testset.Seed()), story))
	random := rand.New(rand.NewChaCha8(seed))
	for i := range size {
		stretch := cuts[i*len(cuts)/size : (i+1)*len(cuts)/size]
		sample = append(sample, stretch[random.IntN(len(stretch))])
	}
	return sample
}

// listCuts returns a text such as "45s after 3-7 9; reset after 4".
func listCuts(cuts []cut) string {
	texts := map[outage]string{}
	for _, c := range cuts {
		switch {
		case !slices.Contains(cuts, cut{c.outage, c.message - 1}):
			texts[c.outage] += fmt.Sprint(" ", c.message)
		case !slices.Contains(cuts, cut{c.outage, c.message + 1}):
			texts[c.outage] += fmt.Sprint("-", c.message)
		}
	}

	var parts []string
	for _, o := range slices.Sorted(maps.Keys(texts)) {
		parts = append(parts, string(o)+" after"+texts[o])
	}
	return strings.Join(parts, "; ")
}
