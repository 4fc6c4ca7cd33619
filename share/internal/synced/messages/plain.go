package messages

import (
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/plainjson"
	"github.com/p2pshare/p2pshare/share/names"
)

// appendPlainLine appends the line of a version, with its line break; see plainjson.IsPlain.
func appendPlainLine(b []byte, p names.Path, v index.Version) []byte {
	return append(plainjson.AppendVersion(plainjson.AppendText(append(b, '{'), "path", string(p)), v), '}', '\n')
}

// decodePlainLine decodes a line that appendPlainLine may have written. ok is false for other lines.
func decodePlainLine(text []byte) (l Line, ok bool) {
	r := plainjson.NewReader(text)
	r.Expect("{")
	p := r.ReadText("path")
	v := r.ReadVersion()
	r.Expect("}")
	if !r.IsDone() || v == (index.Version{}) {
		return l, false
	}
	return Line{Path: names.Path(p), Version: &v}, true
}
