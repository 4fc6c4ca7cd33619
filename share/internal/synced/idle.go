package synced

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// This file decides when the loop stores the record, so that an idle folder lets the disk sleep.

const (
	// recordEvery is how often an update looks for unsaved changes of the record. They are then written while the disk is still awake.
	recordEvery = 5 * time.Minute
	// comparedBytesMax is the size from which a record is stored without a comparison.
	comparedBytesMax = 16 << 20
)

// storeRecordIfChanged stores the record at the start, and then unless only time has passed. It compares it with the file, and so
// also replaces one that is damaged or missing.
func (l *loop) storeRecordIfChanged() {
	isFirst := l.recorded.IsZero()
	l.recorded = time.Now()
	var stored state.Record
	err := osfile.ReadJSON(filepath.Join(l.syncer.Dir, l.id+recordSuffix), comparedBytesMax, &stored)
	l.store.noteOldVersions(l.old.record)
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.store.noteCounts()
	l.store.noteContacts(l.exchange.devices)
	if isFirst || err != nil || l.isRecordOutdated(stored) {
		l.store.saveRecord()
	}
}

// isRecordOutdated compares the stored record with the present one, and changes it for that. The caller holds mu.
func (l *loop) isRecordOutdated(stored state.Record) bool {
	present := &l.store.record
	if present.IsClockDue(stored.OldVersions, time.Now()) {
		return true
	}
	stored.Clock = present.Clock
	for p, d := range l.exchange.devices {
		contact := stored.Contacts[p.String()]
		if d.online && !contact.Seen.IsZero() { // each heartbeat advances this time
			contact.Seen = d.Seen
			stored.Contacts[p.String()] = contact
		}
	}
	was, _ := json.Marshal(&stored) // after an error, it differs
	now, err := json.Marshal(present)
	return err != nil || !bytes.Equal(was, now)
}
