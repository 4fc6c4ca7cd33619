//go:build !linux || !amd64

package disk

import (
	"io"

	"github.com/p2pshare/p2pshare/share/content"
)

// A mapping hashes nothing on this system, because nobody has measured whether it would be faster than reading.
type mapping struct{}

func mapGroups(io.ReaderAt, content.Span) *mapping { return nil }

func (*mapping) hashGroups(content.Span, *content.Outboard) bool { return false }

func (*mapping) close() {}
