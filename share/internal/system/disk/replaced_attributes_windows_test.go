package disk

import (
	"errors"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"golang.org/x/sys/windows"
)

func TestReplacementStaysHiddenAndReadOnly(t *testing.T) {
	root, _ := openTestFile(t)
	SetHidden(root, "file", true)
	if err := errors.Join(root.Chmod("file", 0o444), root.WriteFile("new", nil, 0o666)); err != nil {
		t.Fatal(err)
	}
	old, err := ReadProperties(root, "file")
	f, notOpen := root.Open("new")
	if err != nil || notOpen != nil {
		t.Fatal(err, notOpen)
	}
	if err := errors.Join(old.ApplyTo(f, 0o666), f.Close(), RenameNew(root, "new", "placed")); err != nil {
		t.Fatal(err)
	}
	if info, err := LstatIn(root, "placed"); err != nil || !osfile.IsHidden(info) || info.Mode()&0o200 != 0 {
		t.Errorf("the replacement is %+v, %v; want it hidden and read-only", info.Sys(), err)
	}
}

func TestForeignFileIsMarked(t *testing.T) {
	root, f := openTestFile(t)
	MarkForeign(f)
	if got := NamesIn(root, "."); len(got) != 1 {
		t.Errorf("the directory has %q, want only the file", got)
	}
	if _, flags, _ := readVolumeInfo(f); flags&windows.FILE_NAMED_STREAMS == 0 {
		t.Skip("this disk has no streams")
	}
	if mark, err := os.ReadFile(f.Name() + ":Zone.Identifier"); string(mark) != "[ZoneTransfer]\r\nZoneId=3\r\n" {
		t.Errorf("the mark is %q, %v", mark, err)
	}
}
