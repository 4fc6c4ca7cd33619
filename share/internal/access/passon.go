package access

import "sync"

// passedOn has the paths of the downloads that are served although the shares are paused. The zero value is ready.
type passedOn struct{ paths sync.Map }

// PassOn lets other peers download the share at path while the shares are paused, until EndPassingOn. Its scope still applies.
func (ru *Rules) PassOn(path string) { ru.passed.paths.Store(path, true) }

// EndPassingOn ends all calls of PassOn.
func (ru *Rules) EndPassingOn() { ru.passed.paths.Clear() }

func (p *passedOn) has(path string) bool {
	if p == nil {
		return false
	}
	_, ok := p.paths.Load(path)
	return ok
}
