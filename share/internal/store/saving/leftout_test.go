//go:build unix

package saving

import (
	"context"
	"fmt"
	"io/fs"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
)

// Errors about one file must not stop the others. Errors about the disk must stop the download.
func TestAboutOne(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{syscall.ENAMETOOLONG, true}, {syscall.EINVAL, true}, {syscall.EIO, true}, {syscall.ENOTSUP, true}, {fs.ErrPermission, true},
		{fmt.Errorf("%w: %w", report.ErrNoSpace, syscall.EFBIG), true}, {report.ErrExists, true},
		{report.ErrNoSpace, false}, {syscall.EROFS, false}, {context.Canceled, false}, {syscall.ENODEV, false},
	} {
		if got := ConcernsOneFile(Explain("a", c.err)); got != c.want {
			t.Errorf("AboutOne(%v) = %t, want %t", c.err, got, c.want)
		}
	}
}
