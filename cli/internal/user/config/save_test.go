package config

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestEditConfigKeepsEverythingElse(t *testing.T) {
	for _, tt := range []struct{ name, before, want string }{
		{"no file", "", "folder = \"C:\\\\a #1\"\n"},
		{"comments", "# mine\n  'folder'=\t'#x'  # why\nalias = \"ann\"", "# mine\n  'folder'=\t\"C:\\\\a #1\"  # why\nalias = \"ann\""},
		{"no last line end", "# folder = 1\r\nalias = \"ann\"", "# folder = 1\r\nalias = \"ann\"\r\nfolder = \"C:\\\\a #1\"\r\n"},
		{"several lines", "folder = \"\"\"\r\n/a\"\"\"\r\n# end\r\n", "folder = \"C:\\\\a #1\"\r\n# end\r\n"},
		{"inside a string", "alias = '''\nfolder = 1\n'''\nfolder = 2\n", "alias = '''\nfolder = 1\n'''\nfolder = \"C:\\\\a #1\"\n"},
		{"the same value", "folder = 'C:\\a #1'\n", "folder = 'C:\\a #1'\n"},
	} {
		for _, mark := range []string{"", "\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"} {
			before := encodeInOriginalEncoding([]byte(mark), tt.before)
			want := encodeInOriginalEncoding([]byte(mark), tt.want)
			got, err := editContent(before, map[string]any{"folder": `C:\a #1`})
			if err != nil || !bytes.Equal(got, want) || !bytes.HasPrefix(got, []byte(mark)) {
				t.Errorf("%s, mark %q: %q, %v, want %q", tt.name, mark, got, err, want)
			}
		}
	}
}

func TestSwitchIPFSChangesOneLine(t *testing.T) {
	const before = "# mine\nipfs = false # for now\nalias = \"ann\"\n"
	s, err := readSettingsWith(t, before, nil)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(s.Home, FileName)
	for _, tt := range []struct {
		on   bool
		want string
	}{
		{false, before},
		{true, "# mine\nipfs = true # for now\nalias = \"ann\"\n"},
		{false, before},
	} {
		next, err := s.SwitchIPFS(&tt.on)
		text, _ := os.ReadFile(path)
		if err != nil || next != tt.on || string(text) != tt.want {
			t.Errorf("SwitchIPFS(%t) = %t, %v, and %s is %q, want %q", tt.on, next, err, FileName, text, tt.want)
		}
	}
	on := true
	s, err = readSettingsWith(t, "", nil, "--ipfs=false")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.SwitchIPFS(&on); err == nil {
		t.Error("SwitchIPFS accepts a change that a flag overrides, without an error")
	}
	s, err = readSettingsWith(t, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if next, err := s.SwitchIPFS(&on); !next || err != nil {
		t.Errorf("SwitchIPFS without a file = %t, %v", next, err)
	}
}
