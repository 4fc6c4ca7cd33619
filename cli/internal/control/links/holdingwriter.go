package links

import (
	"net/http"
	"time"
)

// stallMax is how long a guest keeps a use of the offer while its download makes no progress.
const stallMax = 2 * time.Minute

// holdingWriter writes a response for a guest who holds a use of an offer. While the download is paused, or the guest has left the
// network, others can have that use. The download continues only if the use is still free afterwards.
type holdingWriter struct {
	http.ResponseWriter
	hold    func() (release func(keep time.Duration), err error)
	release func(keep time.Duration) // releases the current reservation
}

// Unwrap is for http.ResponseController.
func (w *holdingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *holdingWriter) Write(b []byte) (int, error) {
	release := w.release
	stall := time.AfterFunc(stallMax, func() { release(0) })
	n, err := w.ResponseWriter.Write(b)
	if stall.Stop() {
		return n, err
	}
	w.release = func(time.Duration) {}
	if err != nil {
		return n, err
	}
	next, err := w.hold() // the timer may still be reading release
	if err == nil {
		w.release = next
	}
	return n, err
}
