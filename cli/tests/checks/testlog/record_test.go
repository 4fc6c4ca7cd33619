package main

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestFailuresArePrintedAndSkipsAreListed(t *testing.T) {
	var events, results, screen bytes.Buffer
	add := func(pkg, test, end string, lines ...string) {
		for _, line := range lines {
			json.NewEncoder(&events).Encode(event{"output", pkg, test, line + "\n"})
		}
		json.NewEncoder(&events).Encode(event{end, pkg, test, ""})
	}
	add("m/a", "TestPasses", "pass", "    a_test.go:1: noise")
	add("m/a", "TestRoot", "skip", "    a_test.go:2: noise", "    a_test.go:3: needs root", "--- SKIP: TestRoot (0.00s)")
	add("m/a", "TestLong", "skip", "    a_test.go:4: runs with TESTS=long: waits")
	add("m/a", "TestScripts/tab", "skip", "    testscript.go:5: WORK=$WORK", "        > [!exec:bash] skip 'no bash'")
	add("m/a", "TestRunsLater", "skip", "    a_test.go:6: needs root")
	add("m/a", "TestRunsLater", "pass")
	add("m/a", "", "pass", "PASS", "ok m/a")
	add("m/b", "TestFails", "fail", "=== RUN   TestFails", "    b_test.go:1: wrong")
	add("m/b", "TestHangs", "cont", "panic: test timed out")
	add("m/b", "", "fail", "FAIL m/b")
	events.WriteString(`{"Action":"build-output","Output":"c.go:1: syntax error\n"}` + "\nno JSON\n")

	if err := recordEvents(&events, &screen, &results); err != nil {
		t.Fatal(err)
	}
	if err := listSkipped(&results, &screen); err != nil {
		t.Fatal(err)
	}

	const want = `ok m/a
=== TestFails
    b_test.go:1: wrong
=== TestHangs
panic: test timed out
FAIL m/b
c.go:1: syntax error
no JSON
[!exec:bash] 'no bash': a.TestScripts/tab
needs root: a.TestRoot
tests that need TESTS=long or TESTS=soak: 1
`
	if screen.String() != want {
		t.Errorf("the screen has:\n%swant:\n%s", &screen, want)
	}
}
