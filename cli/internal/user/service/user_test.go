package service

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// The directories of a system service that is installed again belong to its dynamic user.
func TestServiceIsInstalledAgain(t *testing.T) {
	home, folder := t.TempDir(), t.TempDir()
	for _, dir := range []string{home, folder} {
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "film.mkv"), nil, 0o600), os.Chown(dir, 62345, 62345)); err != nil {
			t.Skip(err) // only root can give a directory away
		}
	}
	inst := installation{system: true, home: home, folder: folder}
	if err := inst.chooseUserAndDirs(); err != nil || inst.user != "" || !slices.Equal(inst.writes, []string{home, folder}) {
		t.Errorf("the service's user is %q, and it writes to %q, %v", inst.user, inst.writes, err)
	}
}
