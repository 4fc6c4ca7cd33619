package state

import (
	"strconv"

	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/plainjson"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// appendPlainLine appends the JournalLine of a path, with its line break. ok is false if it has fields that are rare.
func appendPlainLine(b []byte, p names.Path, v index.Version, f LocalFile) (line []byte, ok bool) {
	if !plainjson.IsPlain(v) || packLocalFile(f).unpack() != f {
		return b, false
	}
	b = plainjson.AppendText(append(b, '{'), "path", string(p))
	if v != (index.Version{}) {
		b = plainjson.AppendVersion(b, v)
	}
	if f == (LocalFile{}) {
		return append(b, '}', '\n'), true
	}
	b = plainjson.AppendID(append(plainjson.AppendName(b, "here"), '{'), "id", f.ID)
	if id := f.Identity; id != (disk.Identity{}) {
		b = strconv.AppendUint(append(plainjson.AppendName(b, "identity"), `{"Dev":`...), id.Dev, 10)
		b = strconv.AppendUint(append(b, `,"Ino":`...), id.Ino, 10)
		b = strconv.AppendInt(append(b, `,"Size":`...), id.Size, 10)
		b = strconv.AppendInt(append(b, `,"Mtime":`...), id.Mtime, 10)
		b = append(strconv.AppendInt(append(b, `,"Ctime":`...), id.Ctime, 10), '}')
	}
	b = plainjson.AppendBool(plainjson.AppendBool(b, "x", f.Executable), "disk_x", f.SeemExecutable)
	b = plainjson.AppendInt(plainjson.AppendInt(b, "mode", int64(f.Mode)), "disk_mode", int64(f.DiskMode))
	b = plainjson.AppendInt(plainjson.AppendBool(b, "own", f.Own), "arrived", int64(f.Arrived))
	return append(b, '}', '}', '\n'), true
}

// decodePlainLine decodes a line that appendPlainLine may have written. ok is false for other lines.
func decodePlainLine(text []byte) (l JournalLine, ok bool) {
	r := plainjson.NewReader(text)
	f := &l.Here
	r.Expect("{")
	l.Path, l.Version = names.Path(r.ReadText("path")), r.ReadVersion()
	if r.SkipName("here") {
		r.Expect("{")
		f.ID = r.ReadID("id")
		if r.SkipName("identity") {
			r.Expect("{")
			f.Identity = disk.Identity{Dev: r.ReadUint("Dev"), Ino: r.ReadUint("Ino"), Size: r.ReadInt("Size"), Mtime: r.ReadInt("Mtime"), Ctime: r.ReadInt("Ctime")}
			r.Expect("}")
		}
		f.Executable = r.ReadBool("x")
		f.SeemExecutable = r.ReadBool("disk_x")
		f.Mode = r.ReadMode("mode")
		f.DiskMode = r.ReadMode("disk_mode")
		f.Own = r.ReadBool("own")
		f.Arrived = losses.Arrival(r.ReadInt("arrived"))
		r.Expect("}")
	}
	r.Expect("}")
	return l, r.IsDone()
}
