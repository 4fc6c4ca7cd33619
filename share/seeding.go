package share

// SwitchSeeding replaces Config.NoServe until Close. It applies to later calls of Get, to the cache, and to all followed directories.
// Earlier downloads stay as they are.
func (l *Library) SwitchSeeding(on bool) error {
	return callIfOpen(l, func() error {
		if wasOff := l.noServe.Swap(!on); wasOff == on {
			l.follower.WakeAll()
		}
		return nil
	})
}

// SeedsDownloads reports whether downloads and followed directories are seeded by default; see Config.NoServe.
func (l *Library) SeedsDownloads() bool { return !l.noServe.Load() }
