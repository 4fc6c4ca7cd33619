package access

import "sync"

// passedOn has the paths of the downloads that are served although the shares are paused. The zero value is ready.
type passedOn struct{ paths sync.Map }

// PassOn lets other peers download the share at path while the shares are paused, until EndPassingOn. Its scope still applies.
func (ru *Rules) PassOn(path string) { ru.passed.paths.Store(path, true) }

// EndPassingOn ends all calls of PassOn, and returns their paths.
func (ru *Rules) EndPassingOn() (paths []string) {
	for path := range ru.passed.paths.Range {
		ru.passed.paths.Delete(path)
		paths = append(paths, path.(string))
	}
	return paths
}

func (p *passedOn) has(path string) bool {
	if p == nil {
		return false
	}
	_, ok := p.paths.Load(path)
	return ok
}
