package sharetest

import (
	"strings"
	"sync"
)

// Notes collects the messages for the user.
type Notes struct {
	mu    sync.Mutex
	lines []string // guarded by mu
}

func (n *Notes) Add(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, line)
}

// About returns the messages that begin with a text.
func (n *Notes) About(begin string) (lines []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, line := range n.lines {
		if strings.HasPrefix(line, begin) {
			lines = append(lines, line)
		}
	}
	return lines
}
