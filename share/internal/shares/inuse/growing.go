package inuse

import (
	"io/fs"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// The system does not reveal every writer, and some programs close a file after each part. Such a file waits until it is at rest.
const (
	// restFor is how long a file must be unchanged.
	restFor = 10 * time.Second
	// growthMin is the growth between two looks that shows that a file is being copied, and not edited.
	growthMin = 256 << 10
	// editsWaitMax is how long a file waits that keeps changing without growing that much, such as a log.
	editsWaitMax = time.Minute
	// purgeEvery is how often the files that nobody looks at any more are forgotten.
	purgeEvery = time.Minute
)

// ErrGrowing is the problem of a file that is not at rest yet. It matches ErrInUse.
var ErrGrowing = newInUseError("entry.growing", "a program may still be writing it; it is sent when it has not changed for %d seconds", restFor/time.Second)

// IsAtRest reports whether the times of a file prove that no program has changed it lately.
func IsAtRest(file disk.Identity) bool {
	return !file.Settable() && time.Since(time.Unix(0, file.Ctime)) >= restFor
}

// Look is what one look at a file shows.
type Look struct {
	Identity disk.Identity
	Space    int64     // on the disk; some programs set the final size first
	Written  time.Time // the modification time, or the time of creation if that is later
	Hidden   bool      // see disk.LookForWriters
}

// lookAtFile returns what CheckAtRest needs to know about an open file.
func lookAtFile(file *os.File, info fs.FileInfo, hidden bool) Look {
	l := Look{disk.IdentityOf(info), disk.Allocated(info), info.ModTime(), hidden}
	if !l.Hidden {
		return l
	}
	if born, ok := disk.BirthTime(file.Name(), info); ok && born.After(l.Written) { // a copy may have the time of its original from the start
		l.Written = born
	}
	return l
}

// GrowingFiles remembers the files that have changed lately. The zero value is ready, and it is safe for concurrent use.
type GrowingFiles struct {
	mu     sync.Mutex
	files  map[string]growth // guarded by mu: by local path
	purged time.Time         // guarded by mu: when old entries were last removed
}

type growth struct {
	last    Look
	looked  time.Time // time of the last look
	changed time.Time // time of the first look that showed this version
	waits   bool      // this version must come to rest
	grew    bool      // by growthMin, since the file was last at rest

	base   int64 // the space of the file at baseAt
	baseAt time.Time
}

// CheckAtRest returns ErrGrowing if a file may be incomplete.
func (g *GrowingFiles) CheckAtRest(local string, l Look, now time.Time) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.purgeOldEntries(now)
	was, known := g.files[local]
	if !known && (now.Sub(l.Written) >= restFor || (!l.Hidden && l.Space < growthMin)) {
		return nil
	}
	is := was.advance(l, now)
	g.files[local] = is
	if is.waits && now.Sub(is.changed) < restFor {
		return ErrGrowing
	}
	return nil
}

// advance returns the state after another look.
func (g growth) advance(l Look, now time.Time) growth {
	g.looked = now
	if l.Identity == g.last.Identity {
		return g
	}
	continues := now.Sub(g.changed) < restFor
	grows := continues && l.Space-g.base >= growthMin && (l.Hidden || l.Identity.Ino == g.last.Identity.Ino)
	overdue := continues && !grows && now.Sub(g.baseAt) >= editsWaitMax
	isCopied := grows && g.grew // a single step is an append, if its writer is seen to have closed the file
	g.grew = grows || (continues && g.grew)
	g.waits = !overdue && (isCopied || l.Hidden || (continues && g.waits))
	if !continues || grows || !g.waits {
		g.base = l.Space
		g.baseAt = now
	}
	g.last = l
	g.changed = now
	return g
}

func (g *GrowingFiles) purgeOldEntries(now time.Time) {
	if g.files == nil {
		g.files = map[string]growth{}
	}
	if now.Sub(g.purged) >= purgeEvery {
		g.purged = now
		maps.DeleteFunc(g.files, func(_ string, was growth) bool { return now.Sub(was.looked) >= time.Hour })
	}
}
