package console

import "io"

// FromStdin is the path that stands for standard input.
const FromStdin = "-"

// ToStdout is the path that stands for standard output.
const ToStdout = "-"

// ResumingWriter writes a stream that may be restarted from its beginning. It skips the bytes that were
// written by earlier attempts. The caller must ensure that each attempt produces the same bytes.
type ResumingWriter struct {
	Written int64 // total number of bytes written to w

	w    io.Writer
	skip int64 // number of bytes that this attempt still has to skip, because w already has them
}

// NewResumingWriter returns a writer for the first attempt.
func NewResumingWriter(w io.Writer) *ResumingWriter { return &ResumingWriter{w: w} }

// SkipWritten begins a new attempt.
func (r *ResumingWriter) SkipWritten() { r.skip = r.Written }

// Write writes the part of p that no earlier attempt has written.
func (r *ResumingWriter) Write(p []byte) (int, error) {
	skipped := int(min(r.skip, int64(len(p))))
	r.skip -= int64(skipped)
	if skipped == len(p) {
		return skipped, nil
	}
	if r.Written == 0 {
		enlargePipe(r.w)
	}
	n, err := r.w.Write(p[skipped:])
	r.Written += int64(n)
	return skipped + n, err
}
