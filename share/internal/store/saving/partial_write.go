package saving

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// directFrom is the size from which a disk.DirectWriter is worth it.
const directFrom = 64 << 20

// Write implements fetch.Sink.
func (p *partialFile) Write(index int64, data []byte) error {
	return p.writeAt(data, index*content.GroupSize)
}

func (p *partialFile) writeAt(data []byte, at int64) error {
	if p.shouldDropCache(time.Now()) {
		isTaken, err := p.direct.TryWriteAt(data, at)
		if err != nil {
			return err
		}
		if isTaken {
			p.written.Add(int64(len(data)))
			return nil
		}
	}
	return p.writeToCache(data, at)
}

func (p *partialFile) writeToCache(data []byte, at int64) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	var err error
	if p.zeroed || disk.IsHole(p.file, at, at+int64(len(data))) {
		err = disk.WriteSparse(p.file, data, at)
	} else {
		_, err = p.file.WriteAt(data, at)
	}
	if err != nil {
		return disk.NoSpace(err)
	}
	n := int64(len(data))
	if wrote := p.written.Add(n); wrote/writebackEvery > (wrote-n)/writebackEvery && p.writeback.TryLock() {
		p.direct.FlushSoon()
		uncache := p.shouldDropCache(time.Now())
		p.writingBack.Go(func() {
			defer p.writeback.Unlock()
			disk.StartWriteback(p.file, uncache)
		})
	}
	return nil
}

// writebackEvery is the number of bytes after which the system is told to start writing to the disk, so that
// the final sync is short.
const writebackEvery = 32 << 20

// cachedAfterRead is how long all data stays in the system's cache after another download or another peer has
// read from the partial file, because more such reads probably follow.
const cachedAfterRead = time.Minute

// shouldDropCache reports whether data bypasses the system's cache, or else is removed from it once it is on the disk.
func (p *partialFile) shouldDropCache(now time.Time) bool {
	return p.uncached && now.Sub(time.Unix(0, p.readBack.Load())) > cachedAfterRead
}
