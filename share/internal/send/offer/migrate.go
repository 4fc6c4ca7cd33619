package offer

import "errors"

// ConvertRecords is for the offers of releases up to 0.3.0, which served their files from shares. It calls convert for each
// path of the offers that continue after a restart, and then unshare for each share that was made only for offers. Call it
// before the desk is used.
func (d *Desk) ConvertRecords(convert func(id, path string) error, unshare func(path string) error) (err error) {
	var shared []string
	for _, s := range d.store.Sent {
		for _, path := range s.Paths {
			if s.includes(path) && !s.isStaleAfterRestart() {
				err = errors.Join(err, convert(s.ID, path))
			}
		}
		shared = append(shared, s.Shares...)
	}
	if err != nil || len(shared) == 0 {
		return err
	}

	for _, path := range shared {
		if err := unshare(path); err != nil {
			return err
		}
	}

	for _, s := range d.store.Sent {
		s.Shares = nil
	}
	return d.saveOffers()
}
