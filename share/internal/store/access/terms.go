package access

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Terms keeps the Situation of a peer. It is in memory, so that neither a crash nor a full disk can keep a share alive after
// its command. Its methods are safe for concurrent use.
type Terms struct {
	goesFar  func() bool
	networks func() []node.LocalNetwork

	mu  sync.Mutex
	now Situation // guarded by mu

	Widened, Narrowed chans.Bell // ring when more, or fewer, shares may be served
}

// NewTerms returns the terms of a peer that is about to start. reachedFar and kept list the earlier commands with
// Command.ReachedFar and Command.IsKept.
func NewTerms(first Situation, reachedFar []string, goesFar func() bool, networks func() []node.LocalNetwork, kept ...string) *Terms {
	first.Commands = map[string]Command{}
	first.PassedOn = map[string][]string{}
	for _, id := range reachedFar {
		first.Commands[id] = Command{ReachedFar: true}
	}
	for _, id := range kept {
		first.Commands[id] = Command{ReachedFar: first.Commands[id].ReachedFar, IsKept: true}
	}
	return &Terms{goesFar: goesFar, networks: networks, now: first}
}

// Now returns the present situation. With a nil receiver, no command runs and nothing is paused.
func (t *Terms) Now() Situation {
	if t == nil {
		return Situation{Now: time.Now()}
	}
	t.mu.Lock()
	s := t.now
	t.mu.Unlock()
	s.Now, s.GoesFar, s.Networks = time.Now(), t.goesFar(), t.networks()
	return s
}

// Reconsider signals that any share may have another standing, because areas or the networks of the peer have changed.
func (t *Terms) Reconsider() {
	t.mu.Lock()
	t.now.Changes++
	t.mu.Unlock()
	t.Narrowed.Ring()
	t.Widened.Ring()
}

// SetPaused sets Situation.IsPaused, and reports whether that has changed it.
func (t *Terms) SetPaused(paused bool) (changed bool) {
	return t.setFlag(&t.now.IsPaused, paused, !paused)
}

// SetResumes sets Situation.Resumes, and reports whether that has changed it.
func (t *Terms) SetResumes(resumes bool) (changed bool) {
	return t.setFlag(&t.now.Resumes, resumes, resumes)
}

func (t *Terms) setFlag(flag *bool, value, widens bool) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if *flag == value {
		return false
	}
	*flag = value
	if widens {
		t.Widened.Ring()
	} else {
		t.Narrowed.Ring()
	}
	return true
}

// BeginCommand serves the shares of a command until EndCommand.
func (t *Terms) BeginCommand(id string, mayGoFar bool) {
	t.changeCommand(id, func(c *Command) {
		c.IsRunning = true
		c.MayGoFar = mayGoFar
	})
	t.Widened.Ring()
}

func (t *Terms) EndCommand(id string) {
	t.changeCommand(id, func(c *Command) { c.IsRunning = false })
	t.Narrowed.Ring()
}

// SetReachedFar sets Command.ReachedFar.
func (t *Terms) SetReachedFar(id string) {
	t.changeCommand(id, func(c *Command) { c.ReachedFar = true })
}

// SetKept sets Command.IsKept.
func (t *Terms) SetKept(id string, isKept bool) {
	t.changeCommand(id, func(c *Command) { c.IsKept = isKept })
	t.Reconsider()
}

func (t *Terms) changeCommand(id string, change func(*Command)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.now.Commands[id]
	change(&c)
	t.now.Commands = maps.Clone(t.now.Commands)
	t.now.Commands[id] = c
}

// PassOn serves the share at path for a command even while the shares are paused. Its scope still applies.
func (t *Terms) PassOn(path, command string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.now.PassedOn = maps.Clone(t.now.PassedOn)
	t.now.PassedOn[path] = append(slices.Clip(t.now.PassedOn[path]), command)
	t.Widened.Ring()
}

// EndPassingOn undoes PassOn for the matching commands, and returns the paths that no command passes on any more.
func (t *Terms) EndPassingOn(matches func(command string) bool) (paths []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	rest := map[string][]string{}
	for path, commands := range t.now.PassedOn {
		if others := slices.DeleteFunc(slices.Clone(commands), matches); len(others) > 0 {
			rest[path] = others
		} else {
			paths = append(paths, path)
			t.Narrowed.Ring()
		}
	}
	t.now.PassedOn = rest
	return paths
}
