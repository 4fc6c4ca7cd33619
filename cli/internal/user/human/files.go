package human

import "fmt"

// FileListLines returns a line with the label one for each of the first files, and a line with the label many for the rest of count.
func FileListLines(one, many string, first []string, count int64) (lines []string) {
	for _, file := range first {
		lines = append(lines, one+": "+file)
	}
	if more := count - int64(len(first)); more > 0 {
		lines = append(lines, fmt.Sprintf("%s: %d more", many, more))
	}
	return lines
}
