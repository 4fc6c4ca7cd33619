package share

import "io"

// CheckRequestCode reports whether the HTTP client at an IP address knows the code of a request for files. Wrong codes
// are counted and limited. The error is the reason why the client can't use the request with any code.
func (l *Library) CheckRequestCode(id, address string, code Code) (isRight bool, err error) {
	return returnResultIfOpen(l, func() (bool, error) { return l.offers.CheckRequestCode(id, address, code) })
}

// ReceiveForRequest is like ReceiveFromBrowser, but saves the file in the directory of a request, and within its limits.
// A negative size is unknown. Call OfferLoaded after the client's last file.
func (l *Library) ReceiveForRequest(id, address, name string, in io.Reader, size int64) (saved string, savedSize int64, err error) {
	if err := l.life.Err(); err != nil {
		return "", 0, err
	}
	return l.office.SaveUploadForRequest(id, address, name, in, size)
}

// OfferLacks records that a guest lacks files of an offer, because they were changed or deleted.
func (l *Library) OfferLacks(id, address string) error {
	return callIfOpen(l, func() error { return l.offers.RecordIncompleteArchive(id, address) })
}
