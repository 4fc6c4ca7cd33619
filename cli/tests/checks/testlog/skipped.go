package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

// listSkipped prints a line for each reason. It only counts the hundreds of tests that belong to a longer set.
func listSkipped(results io.Reader, screen io.Writer) error {
	reasons, err := readReasons(results)
	if err != nil {
		return err
	}

	byReason := map[string][]string{}
	longer := 0
	for test, reason := range reasons {
		switch {
		case isOfLongerSet(reason):
			longer++
		case reason != "":
			byReason[reason] = append(byReason[reason], path.Base(test.pkg)+"."+test.name)
		}
	}

	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		slices.Sort(byReason[reason])
		fmt.Fprintf(screen, "%.120s: %s\n", reason, strings.Join(byReason[reason], " "))
	}
	if longer > 0 {
		fmt.Fprintf(screen, "tests that need TESTS=long or TESTS=soak: %d\n", longer)
	}
	return nil
}

type testID struct{ pkg, name string }

// readReasons returns why each test was skipped. The reason is empty if the test has run at least once.
func readReasons(results io.Reader) (map[testID]string, error) {
	reasons := map[testID]string{}
	for decoder := json.NewDecoder(results); decoder.More(); {
		var r result
		if err := decoder.Decode(&r); err != nil {
			return nil, err
		}

		test := testID{r.Package, r.Test}
		earlier, isKnown := reasons[test]
		if !isKnown || r.Reason == "" || isOfLongerSet(earlier) {
			reasons[test] = r.Reason
		}
	}
	return reasons, nil
}

func isOfLongerSet(reason string) bool {
	return strings.HasPrefix(reason, "runs with TESTS=") || strings.HasPrefix(reason, "[!long]") || strings.HasPrefix(reason, "[!slow]")
}
