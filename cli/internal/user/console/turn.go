package console

// Turn is the right to use the terminal, among the goroutines of one command. It is no mutex, because virtual time in tests
// stands still while a goroutine waits for a mutex.
type Turn chan struct{}

// NewTurn returns a turn that is free.
func NewTurn() Turn { return make(Turn, 1) }

// Take waits until the turn is free.
func (t Turn) Take() { t <- struct{}{} }

// Release frees the turn. Another goroutine may have taken it.
func (t Turn) Release() { <-t }
