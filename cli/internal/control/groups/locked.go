package groups

import (
	"context"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord/sealed"
)

// A new device can't open what an earlier one has sealed. This file has the advice that all screens give then.

// AdviseRestore says how to get sealed files as they were at a time. The zero time means their newest versions.
func AdviseRestore(at time.Time) string {
	const command = "p2pshare group restore --sealed --key FILE"
	if at.IsZero() {
		return "with your recovery phrase in FILE, this gets your encrypted files: " + command + " -o restored"
	}
	exact := at.Local().Format("2006-01-02T15:04:05.000Z07:00") // two versions may be of the same second
	dir := "restored-" + at.Local().Format("2006-01-02-150405")
	return "with your recovery phrase in FILE, this gets your encrypted files of that time: " + command + " --at " + exact + " -o " + dir
}

// AddLockedHint adds to the error for an unknown name that it may be sealed, if the group has pins that this peer can't open.
func (s *Server) AddLockedHint(ctx context.Context, group string, e *fault.Error) *fault.Error {
	if s.cfg.Sealed == nil || !s.cfg.Sealed.HasLocked(ctx, group) {
		return e
	}
	return e.AddHint("it may be an encrypted pin whose name this device can't read; " + AdviseRestore(time.Time{}))
}

// IsUnopened reports whether the pin is sealed, and this peer can't open it now.
func (line PinLine) IsUnopened() bool { return line.Sealed == nil && sealed.IsSealed(line.Name) }
