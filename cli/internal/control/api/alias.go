package api

import (
	"strings"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

const aliasBytesMax = 64 // see node.Config.Alias

// CheckAlias returns an error if neighbors would not see a new name of this peer as it was typed. It accepts nil.
func CheckAlias(alias *string) error {
	if alias == nil {
		return nil
	}
	if name := *alias; name == "" || len(name) > aliasBytesMax || strings.TrimSpace(name) != name || strings.ContainsFunc(name, unicode.IsControl) {
		return fault.Errorf(fault.Usage, "the name of a device must be one line of 1 to %d bytes, without spaces around it", aliasBytesMax).
			WithKey("error.bad_alias", nil)
	}
	return nil
}
