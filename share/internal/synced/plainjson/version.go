package plainjson

import (
	"strconv"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// IsPlain reports whether a version has only the fields that AppendVersion writes.
func IsPlain(v index.Version) bool {
	return v == index.Version{Stamp: v.Stamp, ID: v.ID, Was: v.Was, Size: v.Size, Mode: v.Mode, Time: v.Time, By: v.By}
}

// AppendVersion appends the field "version"; see IsPlain.
func AppendVersion(b []byte, v index.Version) []byte {
	b = strconv.AppendUint(append(AppendName(b, "version"), `{"stamp":"`...), v.Stamp.Run, 16)
	b = append(strconv.AppendUint(append(b, '.'), v.Stamp.Number, 10), '"')
	b = AppendID(AppendID(b, "id", v.ID), "was", v.Was)
	b = AppendInt(AppendInt(b, "size", v.Size), "mode", int64(v.Mode))
	b = strconv.AppendInt(AppendName(b, "time"), v.Time, 10)
	return append(AppendText(b, "by", v.By), '}')
}

// ReadVersion reads the field "version".
func (r *Reader) ReadVersion() (v index.Version) {
	if !r.SkipName("version") {
		return v
	}
	r.Expect("{")
	if stamp := r.ReadText("stamp"); r.failed || v.Stamp.UnmarshalText(stamp) != nil {
		r.failed = true
	}
	v.ID, v.Was, v.Size, v.Mode = r.ReadID("id"), r.ReadID("was"), r.ReadInt("size"), r.ReadMode("mode")
	v.Time = r.ReadInt("time")
	v.By = string(r.ReadText("by"))
	r.Expect("}")
	return v
}
