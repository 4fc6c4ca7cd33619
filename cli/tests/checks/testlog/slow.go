package main

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	quickMax    = 300 * time.Millisecond // of processor time; see cli/manual/testing.md
	testMax     = 10 * time.Minute
	testsAtOnce = 4 // many tests wait, and the processor time of each hardly depends on the others
)

// listSlow runs each test of a test program in a process of its own, because only a process has its own processor time. It
// prints those that need quickMax more than the start of the program. A test with subtests is judged by each of them.
func listSlow(program string, screen io.Writer) error {
	list, err := exec.Command(program, "-test.list=^Test").Output()
	if err != nil {
		return fmt.Errorf("list the tests of %s: %w", program, err)
	}

	start, _, err := measureTest(program, "")
	if err != nil {
		return err
	}

	var printing sync.Mutex
	report := func(test string, took time.Duration) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintf(screen, "slow: %5.1f s  %s\n", (took - start).Seconds(), test)
	}

	var g errgroup.Group
	g.SetLimit(testsAtOnce)
	for test := range strings.FieldsSeq(string(list)) {
		g.Go(func() error { return judgeTest(program, test, start+quickMax, report) })
	}
	return g.Wait()
}

func judgeTest(program, test string, limit time.Duration, report func(test string, took time.Duration)) error {
	took, subtests, err := measureTest(program, test)
	if err != nil || took <= limit {
		return err
	}
	if len(subtests) < 2 {
		report(test, took)
		return nil
	}

	for _, subtest := range subtests {
		took, _, err := measureTest(program, subtest)
		if err != nil {
			return err
		}
		if took > limit {
			report(subtest, took)
		}
	}
	return nil
}

// passedSubtest matches only the subtests of the first level, whose lines are indented once.
var passedSubtest = regexp.MustCompile(`(?m)^    --- PASS: (\S+)`)

func measureTest(program, test string) (took time.Duration, subtests []string, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), testMax)
	defer cancel()
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	c := exec.CommandContext(ctx, program, "-test.v", "-test.run="+pattern)
	output, err := c.CombinedOutput()
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w\n%s", test, err, output)
	}

	for _, m := range passedSubtest.FindAllStringSubmatch(string(output), -1) {
		subtests = append(subtests, m[1])
	}
	return c.ProcessState.UserTime() + c.ProcessState.SystemTime(), subtests, nil
}
