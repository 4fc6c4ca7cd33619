package offer

// ConvertRecords is for the offers of release 0.3.0 and earlier, which served their files from shares. It calls convert for each
// path of the offers that continue after a restart, and then unshare for each share that was made only for offers. Call it once,
// before the desk is used.
func (d *Desk) ConvertRecords(convert func(id, path string), unshare func(path string)) {
	var shared []string
	for _, s := range d.store.Sent {
		for _, path := range s.Paths {
			if s.includes(path) && !s.isStaleAfterRestart() {
				convert(s.ID, path)
			}
		}
		shared = append(shared, s.Shares...)
		s.Shares = nil
	}
	for _, path := range shared {
		unshare(path)
	}
	if len(shared) > 0 {
		d.saveOffers() // it logs an error, and the next change stores the book again
	}
}
