package osfile

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestFilesThatExplorerHidesAreHidden(t *testing.T) {
	path := filepath.Join(t.TempDir(), "AppData")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, hidden := range []bool{false, true} {
		name := syscall.StringToUTF16Ptr(path)
		attributes := uint32(syscall.FILE_ATTRIBUTE_NORMAL)
		if hidden {
			attributes = syscall.FILE_ATTRIBUTE_HIDDEN
		}
		if err := syscall.SetFileAttributes(name, attributes); err != nil {
			t.Fatal(err)
		}
		info, err := os.Lstat(path)
		if err != nil || IsHidden(info) != hidden {
			t.Errorf("IsHidden = %t, %v, want %t", !hidden, err, hidden)
		}
	}
}

type placeholder struct {
	os.FileInfo
	attributes uint32
}

func (placeholder) Mode() os.FileMode { return os.ModeIrregular | 0o666 }
func (p placeholder) Sys() any        { return &syscall.Win32FileAttributeData{FileAttributes: p.attributes} }

func TestFilesInOneDriveAreRegular(t *testing.T) {
	if !IsRegular(placeholder{attributes: syscall.FILE_ATTRIBUTE_REPARSE_POINT}) {
		t.Error("a file in OneDrive is not regular")
	}
	if IsRegular(placeholder{attributes: syscall.FILE_ATTRIBUTE_REPARSE_POINT | syscall.FILE_ATTRIBUTE_DIRECTORY}) {
		t.Error("a junction is a regular file")
	}
}

func TestJunctionIsALink(t *testing.T) {
	if IsLink(placeholder{attributes: syscall.FILE_ATTRIBUTE_REPARSE_POINT}) {
		t.Error("a file of OneDrive is a link")
	}
	if !IsLink(placeholder{attributes: syscall.FILE_ATTRIBUTE_REPARSE_POINT | syscall.FILE_ATTRIBUTE_DIRECTORY}) {
		t.Error("a junction is no link")
	}
}
