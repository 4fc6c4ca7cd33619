package lab

import (
	"bytes"
	"sync"
)

// Output collects what a process prints. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex // guards the fields below
	b    bytes.Buffer
	grew chan struct{} // closed by the next Write; nil if nobody is waiting
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.grew != nil {
		close(o.grew)
		o.grew = nil
	}
	return o.b.Write(p)
}

// After returns the output after the first n bytes, and a channel that is closed when there is more.
func (o *Output) After(n int) (string, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.grew == nil {
		o.grew = make(chan struct{})
	}
	return string(o.b.Bytes()[n:]), o.grew
}

// Len returns the number of bytes so far.
func (o *Output) Len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Len()
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}
