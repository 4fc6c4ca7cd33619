package state

import (
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
)

// BegunNews are the parts of a device's news that have arrived. They outlast a stream.
type BegunNews struct {
	index.Parts
	State *Folder // for which they were requested
	Added time.Time
}

// AddPart is index.Parts.Add with a limit, and with the errors of the protocol.
func (b *BegunNews) AddPart(known index.Known, part index.News) (index.News, error) {
	news, err := b.Add(known, part)
	b.Added = time.Now()
	switch {
	case err == index.ErrPartsOutdated:
		return news, messages.ErrBusy
	case err != nil || max(b.Len(), news.Versions.Len()) > messages.VersionsMax:
		b.Parts = index.Parts{}
		return news, messages.ErrMalformed
	}
	return news, nil
}
