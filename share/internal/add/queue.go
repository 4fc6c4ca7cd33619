package add

import "context"

// queueMax is the maximum number of entries that wait between the walk and the listing.
const queueMax = 512

// burstLen is how many entries the walk passes on at once. Waking the other goroutines takes longer than their work for one
// unchanged file.
const burstLen = 128

// treeQueue takes the entries of a walk to the hashers and to the listing. Only the walk calls its methods.
type treeQueue struct {
	toHash  chan treeJob
	ordered chan treeJob // all entries
	pending []treeJob
}

func newTreeQueue() *treeQueue {
	return &treeQueue{toHash: make(chan treeJob, queueMax), ordered: make(chan treeJob, queueMax)}
}

func (q *treeQueue) add(ctx context.Context, j treeJob) error {
	q.pending = append(q.pending, j)
	if len(q.pending) < burstLen {
		return nil
	}
	return q.flush(ctx)
}

func (q *treeQueue) flush(ctx context.Context) error {
	for _, j := range q.pending {
		if j.needsHasher {
			if err := sendJob(ctx, q.toHash, j); err != nil {
				return err
			}
		}
		if err := sendJob(ctx, q.ordered, j); err != nil {
			return err
		}
	}

	q.pending = q.pending[:0]
	return nil
}

func (q *treeQueue) close() {
	close(q.toHash)
	close(q.ordered)
}

func sendJob(ctx context.Context, to chan<- treeJob, j treeJob) error {
	select { // much faster than the one below
	case to <- j:
		return nil
	default:
	}

	select {
	case to <- j:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
