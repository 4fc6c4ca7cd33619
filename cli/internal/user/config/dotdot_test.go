//go:build unix

package config

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestParentBehindLinkInSettings(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	err = errors.Join(err, os.MkdirAll(root+"/project/site", 0o755), os.Symlink("project/site", root+"/site"))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(root + "/site")

	typed := map[string]string{"P2PSHARE_FOLDER": "../saved", "P2PSHARE_LOG_FILE": "../log"}
	s, err := readSettingsWith(t, "", typed, "--home=../data")
	if err != nil {
		t.Fatal(err)
	}
	if s.Folder != root+"/project/saved" || s.LogFile != root+"/project/log" {
		t.Errorf("the folder is %s and the log %s, want both in the project", s.Folder, s.LogFile)
	}
	if s.Home != root+"/data" {
		t.Errorf("the data directory has moved to %s", s.Home)
	}

	s, err = readSettingsWith(t, "folder = '../saved'\nlog_file = '../log'", nil)
	if err != nil {
		t.Fatal(err)
	}
	if s.Folder != root+"/saved" || s.LogFile != root+"/log" {
		t.Errorf("the stored paths have moved to %s and %s", s.Folder, s.LogFile)
	}
}
