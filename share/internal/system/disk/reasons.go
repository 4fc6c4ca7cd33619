package disk

import "errors"

// LongName is the result of Reason if the user can solve the problem with a shorter name.
const LongName = "its name is too long for this disk"

// Reason explains a system error about one file to the user, for example "its name is too long for this
// disk". It returns "" if it has no explanation.
func Reason(err error) string {
	for _, r := range reasons {
		for _, of := range r.errs {
			if errors.Is(err, of) {
				return r.why
			}
		}
	}
	return ""
}
