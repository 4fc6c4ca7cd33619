package send

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/activity"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// receiveSpare is how many bytes must remain free on the disk after a file from another person is saved.
const receiveSpare = 32 << 20

// SaveStream saves a stream of at most max bytes in dir, under a name that may be hostile; see share.Library.Receive.
func (of *Office) SaveStream(dir, name string, in io.Reader, max int64) (saved string, size int64, err error) {
	return of.saveStream(dir, name, in, max, nil)
}

// saveStream is SaveStream with the argument beforeNaming of saving.Receive.
func (of *Office) saveStream(dir, name string, in io.Reader, max int64, beforeNaming func(string) error) (saved string, size int64, err error) {
	n, err := of.checkTargetNameAndDir(dir, name)
	if err != nil {
		return "", 0, err
	}

	root, err := os.OpenRoot(dir)
	if err != nil {
		return "", 0, err
	}
	defer root.Close()

	saved, size, err = saving.Receive(root, of.System, saving.IncomingFile{Path: names.Path(n), Size: -1, Max: max}, true, in, beforeNaming)
	if saved != "" {
		saved = filepath.Join(dir, saved)
	}
	return saved, size, err
}

// SaveUpload is like SaveForGuests, but the file is a private download, like all that is sent to this device.
func (of *Office) SaveUpload(address, dir, name string, in io.Reader, max int64) (saved string, size int64, err error) {
	restrict := func(local string) error { return of.restrictUpload(filepath.Join(dir, local)) }
	saved, size, err = of.saveStream(dir, name, in, max, restrict)
	if saved != "" {
		of.Catalog.PutLeftOut(saved) // after an error, the restriction still holds under this name
	}
	of.recordUpload(address, dir, name, saved, size, err)
	return saved, size, err
}

// restrictUpload is called before a file appears at path, because a watched directory would share it at once.
func (of *Office) restrictUpload(path string) error {
	of.Catalog.Spellings.Add(filepath.Dir(path))
	private := catalog.Restriction{Scope: report.Scope{To: of.Node.ID()}, Cause: catalog.CauseDownload}
	return disk.NoSpace(of.Catalog.RestrictPaths(private, []string{path}, nil))
}

// SaveForGuests is like SaveStream, and adds the result to the activity list, with the IP address of the browser.
func (of *Office) SaveForGuests(address, dir, name string, in io.Reader, max int64) (saved string, size int64, err error) {
	saved, size, err = of.SaveStream(dir, name, in, max)
	of.recordUpload(address, dir, name, saved, size, err)
	return saved, size, err
}

func (of *Office) recordUpload(address, dir, name, saved string, size int64, err error) {
	if !errors.Is(err, names.ErrBadName) { // such a name may have any length
		of.Activity.Add(activity.DescribeBrowserFile(address, cmp.Or(saved, filepath.Join(dir, name)), size, err))
	}
}

// SaveUploadForRequest is like SaveUpload, but saves the file in the directory of a request, and within its limits.
// A negative size is unknown.
func (of *Office) SaveUploadForRequest(id, address, name string, in io.Reader, size int64) (saved string, savedSize int64, err error) {
	dir, sizeMax, end, err := of.Desk.AdmitUpload(id, size)
	if err != nil {
		return "", 0, err
	}

	if err = of.CheckUpload(dir, name, size); err == nil {
		saved, savedSize, err = of.SaveUpload(address, dir, name, in, sizeMax)
	}
	if err != nil {
		end(0)
		return "", 0, err
	}

	end(savedSize)
	return saved, savedSize, nil
}

// CheckUpload returns the error that SaveStream would return for a file of this name and size.
func (of *Office) CheckUpload(dir, name string, size int64) error {
	if _, err := of.checkTargetNameAndDir(dir, name); err != nil {
		return err
	}
	if free := disk.FreeSpace(dir); free >= 0 && size > free-receiveSpare {
		err := fmt.Errorf("%d bytes are to come, and %d are free, but %d MiB must stay free: %w", size, free, receiveSpare>>20, report.ErrNoSpace)
		return report.WithKey(err, "error.space", report.Values{"needed_bytes": size, "free_bytes": free})
	}
	return nil
}

// checkTargetNameAndDir returns the parsed name if a file with this name may be saved in dir.
func (of *Office) checkTargetNameAndDir(dir, name string) (names.Name, error) {
	n, err := names.ParseName(name)
	if err := cmp.Or(of.Life.Err(), err); err != nil {
		return "", err
	}
	if disk.HasPartialName(string(n)) || strings.HasPrefix(string(n), ".") {
		return "", fmt.Errorf("%s: names that begin with a dot are not accepted: %w", names.Escape(name), names.ErrBadName)
	}

	if err := of.Mounts.Check(dir); err != nil {
		return "", err
	}
	if inside, err := disk.InsideHome(dir, of.Home.SameFile); err != nil || inside {
		return "", errors.Join(err, report.Explainf(report.ErrRefused, "%s: files can't be saved in a p2pshare data directory", names.Escape(dir)))
	}
	return n, nil
}
