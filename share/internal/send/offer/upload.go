package offer

import (
	"crypto/subtle"
	"math"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Programs such as curl send files for a request over HTTP, with the code as their password. They are guests; see guests.go.

// CheckRequestCode reports whether the client at an IP address knows the code of an open request. Wrong codes count
// like those of a peer. The error is the reason why the client can't use the request with any code.
func (d *Desk) CheckRequestCode(id, address string, code names.Code) (isRight bool, err error) {
	err = d.withOpenOffer(id, func(s *sentOffer) error {
		client := peer.ID("address " + address)
		if !s.Receive {
			return errNoOffer
		}
		if err := s.checkAdmission(client, false); err != nil && err != ErrCodeBusy { // AdmitGuest checks the slots
			return err
		}
		isRight = isFormOfCode(code, s.parseCode())
		if !isRight {
			s.countWrongCode(client, false)
			d.saveOffers()
		}
		return nil
	})
	return isRight, err
}

// isFormOfCode reports whether typed is the code, or the code as a link has it, with only four digits.
func isFormOfCode(typed, code names.Code) bool {
	hasNumber := typed.Number == code.Number || typed.Number == code.ShortNumber()
	return subtle.ConstantTimeCompare([]byte(typed.Words), []byte(code.Words)) == 1 && hasNumber
}

// AdmitUpload reserves room in a request for one file. A negative size is unknown, and gets all the room. The caller saves at
// most sizeMax bytes in dir, and then calls end with the size of the file, which is 0 after an error.
func (d *Desk) AdmitUpload(id string, size int64) (dir string, sizeMax int64, end func(saved int64), err error) {
	err = d.withOpenOffer(id, func(s *sentOffer) error {
		room := s.countBytesLeftToReceive()
		switch {
		case !s.Receive || s.hasExpired():
			return errNoOffer
		case size > room:
			return report.Explainf(report.ErrRefused, "the receiver accepts only %d bytes more", room)
		case s.Count >= requestItemsMax:
			return report.Explainf(report.ErrRefused, "the receiver accepts no more files")
		}
		dir = s.Dir
		sizeMax = size
		if size < 0 {
			sizeMax = min(room, math.MaxInt64-1) // the caller reads one byte more
		}
		reserved := min(sizeMax, s.Max) // nothing if there is no limit
		s.Size += reserved
		s.Count++
		end = func(saved int64) {
			d.mu.Lock()
			defer d.mu.Unlock()
			s.Size += saved - reserved
			d.saveOffers()
		}
		return nil
	})
	return dir, sizeMax, end, err
}
