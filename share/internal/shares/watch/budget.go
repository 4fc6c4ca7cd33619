package watch

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// entryBudget limits the entries of all watched directories together. kqueue keeps a descriptor open for each entry, whether it is
// shared or not. A nil budget has no limit, and reads no directory. It is safe for concurrent use.
type entryBudget struct {
	limit int

	mu      sync.Mutex // guards the fields below
	charges map[watchedDir]int
	spent   int // the sum of charges
}

// watchedDir names the notifier, because each one opens its own descriptors.
type watchedDir struct {
	by   *notifier
	path string
}

// processBudget is common to all watched shares and synced folders, because the system limits the descriptors of a process.
var processBudget = newSystemBudget()

var errOverBudget = errors.New("the watched folders and their parent folders have more files than this system can watch")

// overBudgetFor is how long a folder that has exceeded the budget is only scanned. Each attempt may open thousands of files.
const overBudgetFor = 10 * time.Minute

func newEntryBudget(limit int) *entryBudget {
	return &entryBudget{limit: limit, charges: map[watchedDir]int{}}
}

// chargeDir records the present cost of a directory in place of the earlier one. If that does not fit, it changes nothing and
// returns errOverBudget.
func (b *entryBudget) chargeDir(by *notifier, path string) error {
	if b == nil {
		return nil
	}
	entries, err := countEntries(path, b.limit)
	if err != nil {
		return err
	}
	cost := entries + 1 // the directory itself is also open

	b.mu.Lock()
	defer b.mu.Unlock()
	dir := watchedDir{by, path}
	spent := b.spent - b.charges[dir] + cost
	if spent > b.limit {
		return errOverBudget
	}
	b.spent = spent
	b.charges[dir] = cost
	return nil
}

// countEntries stops counting at limit.
func countEntries(path string, limit int) (int, error) {
	dir, err := osfile.Open(path + string(os.PathSeparator)) // with the separator, a FIFO in its place fails and does not block
	if err != nil {
		return 0, err
	}
	defer dir.Close()

	names, err := dir.Readdirnames(limit)
	if errors.Is(err, io.EOF) {
		return 0, nil
	}
	return len(names), err
}

func (b *entryBudget) refundDir(by *notifier, path string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	dir := watchedDir{by, path}
	b.spent -= b.charges[dir]
	delete(b.charges, dir)
}

func (b *entryBudget) refundNotifier(by *notifier) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for dir, cost := range b.charges {
		if dir.by == by {
			b.spent -= cost
			delete(b.charges, dir)
		}
	}
}
