package placing

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestJudgeReading(t *testing.T) {
	file := func(id byte, mtime, ctime int64) catalog.FileRecord {
		return catalog.FileRecord{ID: content.ID{id}, Identity: disk.Identity{Ino: 1, Mtime: mtime, Ctime: ctime}}
	}
	for found, want := range map[catalog.FileRecord]ReadingVerdict{
		file(1, 5, 5): ReadingIsEqual,
		file(2, 5, 5): ReadingIsEdit,
		file(2, 3, 5): ReadingIsUnclear,
		file(2, 3, 4): ReadingIsDamage,
	} {
		if got := JudgeReading(file(1, 3, 4), found); got != want {
			t.Errorf("JudgeReading(%+v) = %q, want %q", found, got, want)
		}
	}
}
