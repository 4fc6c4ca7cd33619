// Package folder manages the directory where a peer saves its user's downloads, and where browsers upload
// files. A browser can't name a file on its disk, so the web interface uploads a copy before it shares or
// sends it.
//
// Begin reading at Folder.serveUpload. sentcopies.go removes the copies that no offer needs any more.
package folder

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

const PathUploads = "/api/v1/uploads"

const (
	UploadsMax  = 8        // uploads at the same time
	UploadSpare = 64 << 20 // bytes that must remain free on the disk
	batchesMax  = 64       // known batches; a batch is a directory that is uploaded file by file
	BatchMax    = 64       // maximum length of a batch's name in bytes
)

var errNoFolder = fault.Errorf(fault.Refused, "no folder is set for downloads and uploads").
	WithHint("name one: folder in config.toml, or --folder DIR").OfKind("no_folder")

// Folder is the directory where a peer saves its user's downloads, and where browsers upload files.
type Folder struct {
	library   *share.Library
	log       *slog.Logger
	Uploading chan struct{} // holds a token for each upload under way
	batches   uploadBatches
	jobs      uploadJobs
	Unsynced  unsyncedUploads

	mu    sync.Mutex
	paths []string // guarded by mu: the earlier paths of this run, and last the present one
}

// New returns the folder at path. The directory is created when it is needed.
func New(path string, l *share.Library, log *slog.Logger) *Folder {
	return &Folder{paths: []string{path}, library: l, log: log, Uploading: make(chan struct{}, UploadsMax),
		Unsynced: unsyncedUploads{Paths: map[string]struct{}{}}}
}

// Path returns the absolute path of the folder. It is empty if there is no folder.
func (f *Folder) Path() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.paths[len(f.paths)-1]
}

// pathsMax is how many paths are remembered, so that the copies of sent files are also removed from earlier ones.
const pathsMax = 8

// SetPath changes where new files are saved. Running transfers stay where they are.
func (f *Folder) SetPath(path string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.paths = append(slices.DeleteFunc(f.paths, func(old string) bool { return old == path }), path)
	f.paths = f.paths[max(0, len(f.paths)-pathsMax):]
}

func (f *Folder) Routes() []api.Route {
	return []api.Route{
		api.On("POST", PathUploads, f.serveUpload),
		api.On("POST", PathAlike, api.Answers(f.listAlike)),
		api.On("POST", PathCompare, f.serveComparison),
		api.On("DELETE", PathUploads, api.Answers(f.cancelUploadBatch)),
		api.On("DELETE", PathUploadJobs, api.Answers(f.endJob)),
		api.On("POST", PathUploadJobs+"/collect", api.Answers(f.collectJobs)),
	}
}

// Uploaded reports where an uploaded file was saved. The file is not shared yet.
type Uploaded struct {
	Path string `json:"path"` // absolute path of the file
	Root string `json:"root"` // absolute path to share or send: the file, or the directory that was uploaded with it
	Size int64  `json:"size"` // bytes
}

func (*Uploaded) Event() string { return "uploaded" }

// DropRequest is the body of DELETE /uploads.
type DropRequest struct {
	Batch string `json:"batch"` // value of the query parameter "batch" with which the files were uploaded
}

// cancelUploadBatch answers DELETE /uploads, which a client sends if the user cancels the upload of a directory. It
// removes the directory with the files that have arrived, unless the directory is shared already.
func (f *Folder) cancelUploadBatch(_ *http.Request, req DropRequest) (api.Event, error) {
	dir, made := f.batches.forgetBatch(req.Batch)
	if made == "" {
		return nil, fault.Errorf(fault.NotFound, "there is no such batch")
	}
	path := filepath.Join(dir, made)
	_, err := f.library.Lookup(path)
	if err == nil {
		err = fault.Errorf(fault.Refused, "%s is shared", share.Escape(path))
	}
	if !errors.Is(err, share.ErrNotShared) {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err == nil {
		err = root.RemoveAll(made)
		f.batches.removeSentDirIfEmpty(root)
		err = errors.Join(err, root.Close())
	}
	return &Uploaded{Path: path, Root: path}, err
}

// uploadBatches has the directories that browsers are uploading file by file.
type uploadBatches struct {
	mu   sync.Mutex
	list []batch // guarded by mu; at most batchesMax, oldest first

	cleaned time.Time // guarded by mu: time of the last cleanup; see claimCleanupIfDue
}

// claimCleanupIfDue reports whether the caller should call RemoveTemps now. It returns true at most once in two
// minutes, because RemoveTemps reads the whole folder.
func (b *uploadBatches) claimCleanupIfDue(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Sub(b.cleaned) < 2*api.UploadStall {
		return false
	}
	b.cleaned = now
	return true
}

type batch struct {
	name, dir, root string
	folder          string // path of the folder when the batch began
	active          int    // number of running uploads
}

// serveUpload answers POST /uploads, whose body is a file that the user has chosen in the web interface. The
// browser sends the data of the file but not its path, so the file can't be shared in place. It is saved in
// the folder instead. An existing file of that name is kept, and the new one is called "talk (2).mp4".
//
//	name=talk.mp4               one file
//	path=trip/day1/a.jpg        a file of a directory
//	batch=9f3c…                 the same text for all files of the directory
//	for_send=true               the directory is a copy for POST /send only
//	is_dir=true                 path is an empty directory, and the body is empty
//	continues=true              other files of the batch have arrived, and must still be there
//	job=41d0…&title=trip        see unfinished.go
//
// Files are on the disk when the answer is sent, except files of a batch. These may be written later, when
// they are shared or sent: see unsyncedUploads. Copies for POST /send are removed after the offer.
//
// Each path component must follow the rules for names that other peers send. os.Root keeps the file inside
// the folder, even if there are symbolic links.
func (f *Folder) serveUpload(w http.ResponseWriter, r *http.Request) {
	defer f.jobs.beginUpload(r.URL.Query())()
	done, err := f.receiveUpload(w, r)
	if err != nil {
		w.Header().Set("Connection", "close") // necessary because the rest of the body is not read
		api.WriteError(w, err)
		return
	}
	api.NewStream(w, r, api.ContentTypeLines).Send(done)
}

// CheckRoom returns an error if an upload of size bytes would leave less than UploadSpare bytes free in dir.
// If the parameter free is negative, the free space is unknown, which is no error.
func CheckRoom(size, free int64, dir string) error {
	if free < 0 || size <= free-UploadSpare {
		return nil
	}
	return fault.Errorf(fault.NoSpace, "%s are to come, and %s are free in %s, where %s must stay free",
		gateway.SizeText(size), gateway.SizeText(free), share.Escape(dir), gateway.SizeText(UploadSpare)).
		WithKey("error.upload_space", share.Values{"size_bytes": size, "free_bytes": free, "spare_bytes": int64(UploadSpare)})
}

func (f *Folder) receiveUpload(w http.ResponseWriter, r *http.Request) (done *Uploaded, err error) {
	select {
	case f.Uploading <- struct{}{}:
		defer func() { <-f.Uploading }()
	default:
		return nil, fault.Errorf(fault.Refused, "%d uploads are under way already", UploadsMax).WithHint("wait for one of them to end").WithKey("error.many_uploads", nil)
	}
	begunIn := f.batches.findBatchFolder(r.URL.Query().Get("batch"))
	if begunIn == "" && api.QueryFlag(r, "continues") {
		return nil, errBatchGone()
	}
	dir := cmp.Or(begunIn, f.Path())
	if dir == "" {
		return nil, errNoFolder
	}
	if r.ContentLength < 0 {
		return nil, fault.Errorf(fault.Usage, "the header Content-Length is needed")
	}
	if err := f.Make(dir); err != nil {
		return nil, err
	}
	if err := CheckRoom(r.ContentLength, share.FreeSpace(dir), dir); err != nil {
		return nil, err
	}
	if f.batches.claimCleanupIfDue(time.Now()) {
		f.RemoveTemps()
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	name, top, err := f.prepareUploadPath(root, r)
	if top != "" {
		defer func() { f.batches.endUploadAndPrune(root, r.URL.Query().Get("batch"), top, path.Dir(name), err != nil) }()
	}
	if err != nil {
		return nil, err
	}
	later := r.URL.Query().Get("batch") != "" && f.Unsynced.hasRoom()
	final := name
	if api.QueryFlag(r, "is_dir") {
		err = root.MkdirAll(filepath.FromSlash(name), 0o755)
	} else {
		final, _, err = share.ReceiveInto(root, share.Incoming{Path: share.Path(name), Size: r.ContentLength, Max: r.ContentLength, Unsynced: later}, api.PatientBody(w, r))
	}
	if err != nil {
		return nil, err
	}
	done = &Uploaded{Path: filepath.Join(dir, filepath.FromSlash(final)), Size: r.ContentLength}
	done.Root = done.Path
	if top != "" {
		done.Root = filepath.Join(dir, filepath.FromSlash(top))
	}
	if later {
		f.Unsynced.add(done.Root)
	}
	return done, nil
}

func errBatchGone() error {
	return fault.Errorf(fault.NotFound, "the upload of this folder was given up").WithHint("upload all its files again").WithKey("error.upload_given_up", nil)
}

// Make creates dir if it is the folder of this peer, or directly in it. Any other directory that a request names must
// exist already.
func (f *Folder) Make(dir string) error {
	if dir == "" {
		return nil
	}
	dir = filepath.Clean(dir)
	own := filepath.Clean(f.Path())
	isOwn := dir == own || filepath.Dir(dir) == own
	if err := f.library.CheckMounted(dir); err != nil || !isOwn {
		return err
	}
	return os.MkdirAll(dir, 0o755)
}

// MakeOwn creates the folder if it is missing, and returns its path.
func (f *Folder) MakeOwn() (string, error) {
	dir := f.Path()
	if dir == "" {
		return "", errNoFolder
	}
	return dir, f.Make(dir)
}

// prepareUploadPath returns the path for an upload and the top directory of its batch, both relative to the folder. For
// a file of a batch, it creates the directories above the file, and the caller must call endUploadAndPrune. For
// any other file, top is empty.
func (f *Folder) prepareUploadPath(root *os.Root, r *http.Request) (name, top string, err error) {
	query := r.URL.Query()
	if n := query.Get("name"); n != "" {
		checked, err := share.ParseName(n)
		return string(checked), "", err
	}
	p, err := share.ParsePath(query.Get("path"))
	if err != nil {
		return "", "", err
	}
	dir, rest, ok := strings.Cut(string(p), "/")
	id := query.Get("batch")
	if !ok || id == "" || len(id) > BatchMax || dir == sentDir {
		return "", "", fault.Errorf(fault.Usage, "a name, or a path inside a folder and a batch, are needed")
	}
	if api.QueryFlag(r, "for_send") {
		dir = path.Join(sentDir, dir)
	}
	top, err = f.batches.beginBatchUpload(root, id, dir)
	if err != nil {
		return "", "", err
	}
	name = path.Join(top, rest)
	return name, top, root.MkdirAll(filepath.FromSlash(path.Dir(name)), 0o755)
}

// beginBatchUpload counts another running upload of a batch, and returns the batch's top directory. It creates that
// directory for the first file.
func (b *uploadBatches) beginBatchUpload(root *os.Root, id, name string) (string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, known := range b.list {
		if known.name == id && known.dir == name {
			b.list[i].active++
			return known.root, nil
		}
	}
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil { // also creates sentDir, if the files will be sent
		return "", err
	}
	made, err := mkdirWithFreeName(root, name)
	if err != nil {
		return "", err
	}
	b.list = append(b.list, batch{id, name, made, root.Name(), 1})
	b.list = b.list[max(0, len(b.list)-batchesMax):]
	return made, nil
}

// mkdirWithFreeName creates the directory name in the folder. If the name is taken, it creates "name (2)" or the like,
// and returns that name.
func mkdirWithFreeName(root *os.Root, name string) (made string, err error) {
	made = name
	for err := root.Mkdir(made, 0o755); err != nil; err = root.Mkdir(made, 0o755) {
		free := share.FreeBeside(filepath.Join(root.Name(), filepath.FromSlash(name)))
		if !errors.Is(err, fs.ErrExist) || free == "" {
			return "", err
		}
		made = path.Join(path.Dir(name), filepath.Base(free))
	}
	return made, nil
}

// NewDir creates a directory in the folder and returns its absolute path. If the name is taken, the directory
// is called "photos (2)", for example.
func (f *Folder) NewDir(name share.Name) (string, error) {
	dir, err := f.MakeOwn()
	if err != nil {
		return "", err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	made, err := mkdirWithFreeName(root, string(name))
	return filepath.Join(dir, made), err
}

// endUploadAndPrune records that the upload of a file in dir has ended. The files that the user uploads together are a
// batch; root is their top directory. If the upload has failed and the batch has no other active upload,
// endUploadAndPrune removes the empty directories of the batch. So nothing is left behind if the user closes the page
// during the upload of a film.
func (b *uploadBatches) endUploadAndPrune(folder *os.Root, id, root, dir string, failed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.list, func(known batch) bool { return known.name == id && known.root == root })
	if i >= 0 {
		b.list[i].active--
	}
	if !failed || (i >= 0 && b.list[i].active > 0) {
		return
	}
	for ; folder.Remove(filepath.FromSlash(dir)) == nil; dir = path.Dir(dir) {
		if dir == root {
			if i >= 0 {
				b.list = slices.Delete(b.list, i, i+1)
			}
			folder.Remove(sentDir) // ignore the error: a directory that is not empty must stay
			return
		}
	}
}

// removeSentDirIfEmpty removes the directory of copies for offers if it is empty. It holds mu, so that no upload
// creates a directory inside it at the same time.
func (b *uploadBatches) removeSentDirIfEmpty(folder *os.Root) {
	b.mu.Lock()
	defer b.mu.Unlock()
	folder.Remove(sentDir)
}

// forgetBatch removes a batch from the list. It returns the folder in which the batch began, and the batch's top directory
// relative to that folder. Both are empty if the batch is unknown.
func (b *uploadBatches) forgetBatch(id string) (folder, dir string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, known := range b.list {
		if known.name == id {
			b.list = slices.Delete(b.list, i, i+1)
			return known.folder, known.root
		}
	}
	return "", ""
}

// findBatchFolder returns the folder in which a batch has begun, so that its files stay together, or "".
func (b *uploadBatches) findBatchFolder(id string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.list, func(known batch) bool { return known.name == id }); i >= 0 {
		return b.list[i].folder
	}
	return ""
}

// tempAge is how old an incomplete upload must be to be removed. A slow disk may take minutes to sync one.
const tempAge = time.Hour

// RemoveTemps removes incomplete uploads that a killed peer has left behind. It keeps recent files, because
// an upload may still be writing to them.
func (f *Folder) RemoveTemps() {
	dir := f.Path()
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && strings.HasPrefix(e.Name(), share.IncomingTemp) && info.Mode().IsRegular() && time.Since(info.ModTime()) > tempAge {
			os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

const (
	// syncsMax is how many files are synced at the same time. File systems write the metadata of such files
	// together: 3,000 files of 28 KB took 0.5 s with 64, and 3.7 s one by one.
	syncsMax = 64
	// unsyncedMax is how many uploads may wait to be synced. Further uploads are synced immediately.
	unsyncedMax = 10_000
)

// unsyncedUploads lists uploaded files and directories whose data may not be on the disk yet. They are synced
// together when they are shared or sent. Its methods are safe for concurrent use.
type unsyncedUploads struct {
	mu    sync.Mutex
	Paths map[string]struct{} // guarded by mu; absolute paths of files and directories
}

// hasRoom reports whether the sync of another upload may be postponed.
func (u *unsyncedUploads) hasRoom() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.Paths) < unsyncedMax
}

func (u *unsyncedUploads) add(path string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.Paths[path] = struct{}{}
}

// takeOverlappingPaths removes and returns the uploads that contain one of the paths, or lie inside one of them.
func (u *unsyncedUploads) takeOverlappingPaths(paths []string) (found []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.Paths) == 0 {
		return nil
	}
	asked := map[string]struct{}{}
	for _, path := range paths {
		path = filepath.Clean(path)
		asked[path] = struct{}{}
		if above, ok := findContainingDir(path, u.Paths); ok {
			found = append(found, above)
			delete(u.Paths, above)
		}
	}
	for path := range u.Paths {
		if _, ok := findContainingDir(path, asked); ok {
			found = append(found, path)
			delete(u.Paths, path)
		}
	}
	return found
}

// findContainingDir returns the directory in dirs that is path itself or contains it.
func findContainingDir(path string, dirs map[string]struct{}) (dir string, ok bool) {
	for ; ; path = filepath.Dir(path) {
		if _, ok := dirs[path]; ok || path == filepath.Dir(path) {
			return path, ok
		}
	}
}

// Sync makes sure that the uploaded files at or below the given paths are on the disk. If a path is inside an
// uploaded directory, it syncs that whole directory.
func (f *Folder) Sync(paths ...string) error {
	var g errgroup.Group
	g.SetLimit(syncsMax)
	dirs := map[string]struct{}{}
	for _, path := range f.Unsynced.takeOverlappingPaths(paths) {
		dirs[filepath.Dir(path)] = struct{}{}
		err := filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist): // the upload was removed in the meantime
				return nil
			case err != nil:
				return err
			case e.IsDir():
				dirs[path] = struct{}{}
			case e.Type().IsRegular():
				g.Go(func() error { return syncFile(path) })
			}
			return nil
		})
		if err != nil {
			return errors.Join(err, g.Wait())
		}
	}
	for dir := range dirs {
		g.Go(func() error { return ignoreNotExist(osfile.SyncDir(dir)) })
	}
	return g.Wait()
}

func syncFile(path string) error {
	f, err := osfile.OpenFile(path, os.O_WRONLY, 0) // Windows can't sync a file that is open only for reading
	if err != nil {
		return ignoreNotExist(err)
	}
	err = f.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) { // the file system does not support syncing
		err = nil
	}
	return errors.Join(err, f.Close())
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
