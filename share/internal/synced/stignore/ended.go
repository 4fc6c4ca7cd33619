package stignore

import (
	"math"
	"slices"
)

// FindEnded returns the patterns of before that may ignore less in after, each behind its former exceptions. A pattern ignores
// less if it is gone, or if a further exception precedes it. The result is nil if there is none.
func FindEnded(before, after []string) []string {
	positions := map[string]int{}
	for i, line := range slices.Backward(before) {
		positions[line] = i
	}
	var intact []string
	lastException := -1 // the highest former position of the exceptions so far
	for _, line := range after {
		position, isOld := positions[line]
		if !isOld {
			position = math.MaxInt
		}
		if isException(line) {
			lastException = max(lastException, position)
		} else if lastException < position {
			intact = append(intact, line)
		}
	}
	return Without(before, intact)
}

// Without returns lines without the patterns that others has too. Exceptions stay, unless nothing else does.
func Without(lines, others []string) []string {
	isOther := map[string]bool{}
	for _, line := range others {
		isOther[line] = !isException(line)
	}
	rest := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return isOther[line] })
	if !slices.ContainsFunc(rest, func(line string) bool { return !isException(line) }) {
		return nil
	}
	return rest
}

func isException(line string) bool {
	_, has := cutPrefixes(line)
	return has["!"]
}
