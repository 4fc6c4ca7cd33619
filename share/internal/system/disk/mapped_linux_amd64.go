package disk

import (
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sys/unix"
)

const (
	pageSize    = 4 << 10
	faultAround = 64 << 10 // how much Linux maps at once when a page is needed
)

// A mapping hashes a part of a file directly in the page cache, because copying the data out takes half as long as hashing it.
// Several goroutines may use one mapping. A nil mapping hashes nothing.
type mapping struct {
	groups content.Span
	data   []byte
	failed atomic.Bool
}

// mapGroups maps whole chunk groups of r into memory. It returns nil if they are too few to be worth it, if r is no
// file of this user, or if the system refuses. For files of other users, Linux claims that all pages are cached.
func mapGroups(r io.ReaderAt, groups content.Span) *mapping {
	f, ok := r.(*os.File)
	if !ok || groups.Count < hashRun {
		return nil
	}
	info, err := f.Stat()
	if user := os.Geteuid(); err != nil || (user != 0 && user != readFileOwner(info).user) {
		return nil
	}
	conn, err := f.SyscallConn()
	if err != nil {
		return nil
	}
	var data []byte
	conn.Control(func(fd uintptr) {
		data, _ = unix.Mmap(int(fd), groups.Offset(), int(groups.Count*content.GroupSize), unix.PROT_READ, unix.MAP_SHARED)
	})
	if data == nil {
		return nil
	}
	return &mapping{groups: groups, data: data}
}

func (m *mapping) close() {
	if m != nil {
		unix.Munmap(m.data)
	}
}

// hashGroups enters at most hashRun chunk groups into o, and reports whether that was possible. If not, the caller reads
// them, and thereby gets the error if there is one. After the first failure, the rest of the mapping is not tried.
func (m *mapping) hashGroups(run content.Span, o *content.Outboard) bool {
	if m == nil || m.failed.Load() || run.End() > m.groups.End() {
		return false
	}
	data := m.data[run.Offset()-m.groups.Offset():][:run.Count*content.GroupSize]
	defer unix.Madvise(data, unix.MADV_DONTNEED) // otherwise the whole mapping counts as memory of this process
	if isCached(data) && hashMapped(data, run.First, o) {
		return true
	}
	m.failed.Store(true)
	return false
}

// isCached reports whether all pages of data are in the page cache. Uncached data must be read instead of mapped, because
// reading is faster. Also, a goroutine that waits for a disk in a page fault blocks the garbage collector, and so all other
// goroutines.
func isCached(data []byte) bool {
	var pages [hashRun * content.GroupSize / pageSize]byte
	states := pages[:len(data)/pageSize]
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&data[0])), uintptr(len(data)), uintptr(unsafe.Pointer(&states[0])))
	return errno == 0 && !slices.ContainsFunc(states, func(state byte) bool { return state&1 == 0 })
}

// hashMapped enters the chunk groups in data into o, beginning at the index first. It returns false if the memory
// vanishes, which happens when another program truncates the file.
func hashMapped(data []byte, first int64, o *content.Outboard) (done bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if _, isFault := p.(interface{ Addr() uintptr }); p != nil && !isFault {
			panic(p)
		}
	}()
	// Let the system map all pages now, because the processor can prefetch only mapped ones.
	var sum byte
	for at := 0; at < len(data); at += faultAround {
		sum += data[at]
	}
	runtime.KeepAlive(sum)
	for i := first; len(data) > 0; i, data = i+1, data[content.GroupSize:] {
		o.SetGroup(i, data[:content.GroupSize])
	}
	return true
}
