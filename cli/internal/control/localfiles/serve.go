package localfiles

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// ServeFile answers GET /file with a file of this machine, such as a received one that is not shared. home is this peer's
// data directory.
func ServeFile(w http.ResponseWriter, r *http.Request, home string, library *share.Library) {
	path, info, err := CheckPath(r.URL.Query().Get("path"))
	switch {
	case err != nil:
	case !osfile.IsRegular(info): // opening a pipe would wait for a writer
		err = fault.Errorf(fault.Usage, "%s is not a file", share.Escape(path))
	case isDataDirectoryFile(home, info):
		err = dataDirectoryError(path)
	}
	if err != nil {
		api.WriteError(w, err)
		return
	}
	f, err := osfile.Open(path)
	if err != nil {
		api.WriteError(w, explainLocalPathError(path, err))
		return
	}
	defer f.Close()
	if gateway.WantsThumbnail(r) {
		small, err := library.ThumbnailOfFile(r.Context(), f)
		gateway.ServeThumbnail(w, small, err)
		return
	}
	gateway.ServeFile(w, r, share.Name(filepath.Base(path)), f)
}

// isDataDirectoryFile reports whether info describes a file that is directly in this peer's data directory, under any name. So it
// detects hard links and symbolic links to these files, which can't be shared either. It also returns true if the data directory
// can't be read.
func isDataDirectoryFile(home string, info fs.FileInfo) bool {
	entries, err := os.ReadDir(home)
	return err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		own, err := os.Stat(filepath.Join(home, e.Name()))
		return err == nil && os.SameFile(own, info)
	})
}
