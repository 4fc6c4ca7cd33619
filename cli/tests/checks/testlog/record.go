package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// event is a line of go test -json. Test is empty if the event concerns the whole package.
type event struct{ Action, Package, Test, Output string }

// result is a test that has ended. Reason is empty unless it was skipped.
type result struct{ Package, Test, Reason string }

// output has the lines of one package by test. It lacks those of the tests that have passed or were skipped.
type output map[string][]string

const lineMax = 16 << 20

func recordEvents(events io.Reader, screen, results io.Writer) error {
	packages := map[string]output{}
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, lineMax)

	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(screen, lines.Text())
			continue
		}
		if packages[e.Package] == nil {
			packages[e.Package] = output{}
		}
		if err := packages[e.Package].recordEvent(e, screen, results); err != nil {
			return err
		}
	}

	for _, unfinished := range packages {
		unfinished.flushLines(screen)
	}
	return lines.Err()
}

var progressLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME) `)

func (o output) recordEvent(e event, screen, results io.Writer) error {
	switch e.Action {
	case "build-output":
		fmt.Fprint(screen, e.Output)
	case "output":
		if !progressLine.MatchString(e.Output) {
			o[e.Test] = append(o[e.Test], e.Output)
		}
	case "pass", "skip", "fail":
		if e.Test != "" {
			return json.NewEncoder(results).Encode(o.endTest(e))
		}
		o.endPackage(e, screen)
	}
	return nil
}

func (o output) endTest(e event) result {
	r := result{Package: e.Package, Test: e.Test}
	if e.Action == "skip" {
		r.Reason = findReason(o[e.Test])
	}
	if e.Action != "fail" {
		delete(o, e.Test)
	}
	return r
}

// logLine matches the first line of a message of a test.
var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// scriptSkip matches the command that has skipped a script, in the log that follows it.
var scriptSkip = regexp.MustCompile(`^\s+> (\[.*) skip\b(.*)`)

func findReason(lines []string) string {
	for _, line := range slices.Backward(lines) {
		if match := scriptSkip.FindStringSubmatch(line); match != nil {
			return match[1] + match[2]
		}
		if match := logLine.FindStringSubmatch(line); match != nil {
			return match[1]
		}
	}
	return "no reason is given"
}

// endPackage prints only the last line of a package that has not failed, as go test does.
func (o output) endPackage(e event, screen io.Writer) {
	if own := o[""]; e.Action != "fail" && len(own) > 0 {
		clear(o)
		o[""] = own[len(own)-1:]
	}
	o.flushLines(screen)
}

// flushLines also prints the tests that have not ended, because one of them has the report of a panic or a timeout.
func (o output) flushLines(screen io.Writer) {
	own := o[""]
	delete(o, "")
	for _, test := range slices.Sorted(maps.Keys(o)) {
		fmt.Fprintf(screen, "=== %s\n%s", test, strings.Join(o[test], ""))
	}
	fmt.Fprint(screen, strings.Join(own, ""))
	clear(o)
}
