package links

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// batchPause is the pause after which a program's uploads are complete, and count as one use of a request for files.
// HTTP does not say which file is the last one.
const batchPause = 3 * time.Second

// retryPause replaces batchPause after an upload that has failed, so that the guest can try again.
const retryPause = 30 * time.Second

// receiveFromProgram answers PUT /NAME with the name under which the file was saved.
func (l *servedLink) receiveFromProgram(w http.ResponseWriter, r *http.Request, name string) {
	var file ReceivedFile
	var err error
	switch {
	case !l.isRequest && l.req.Receive == "":
		respondWithLine(w, http.StatusForbidden, "this link takes no files")
		return
	case strings.Contains(name, "/"), name != "" && strings.HasSuffix(r.URL.Path, "/"):
		respondWithLine(w, http.StatusConflict, "this link takes no folders: send their files, or an archive")
		return
	case r.Header.Get("Content-Range") != "": // RFC 9110, section 14.5: a part must not be saved as if it were the file
		respondWithLine(w, http.StatusBadRequest, "an upload can't be resumed: send the whole file")
		return
	case l.isRequest:
		release, ok := l.holdUse(w, r)
		if !ok {
			return
		}
		file, err = l.receiveForRequest(w, r, name, release)
	default:
		file, err = l.checkAndSaveBody(w, r, name)
		if err == nil {
			l.uploads.add(file.From, name, file.Size)
		}
	}
	if err != nil {
		l.refuseFile(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(http.StatusCreated)
	fmt.Fprintf(w, "saved as %s\n", share.Escape(filepath.Base(file.Path)))
}

// receiveForRequest saves a file for a guest that holds a use. The guest keeps the use until its batch is complete.
func (l *servedLink) receiveForRequest(w http.ResponseWriter, r *http.Request, name string, release func(keep time.Duration)) (file ReceivedFile, err error) {
	from := remoteHost(r)
	library := l.contents.Library
	l.uploads.begin(from)
	file.From = from
	file.Path, file.Size, err = library.ReceiveForRequest(l.offer, from, name, api.PatientBody(w, r), r.ContentLength)
	pause := retryPause
	if err == nil {
		pause = batchPause
		l.uploads.add(from, name, file.Size)
		l.arrived()
	}
	l.uploaded(name, &api.Received{Path: file.Path, Size: file.Size, From: from}, err)
	l.endUpload(from, pause, release)
	return file, err
}

// endUpload counts the files of a guest as one use, unless it begins another upload within the pause.
func (l *servedLink) endUpload(from string, pause time.Duration, release func(keep time.Duration)) {
	hasBatch := l.uploads.end(from, pause, func() {
		l.saveGuests()                                // first, or a restart could count the batch again
		l.contents.Library.OfferLoaded(l.offer, from) // the request may have ended already
	})
	l.taken.changed.Ring()
	if hasBatch {
		release(l.timeLeft())
	} else {
		release(0)
	}
}

// UploadWatcher is called after each upload, with the name that the guest gave. After an error, file has only the field From.
type UploadWatcher = func(name string, file *api.Received, err error)

// WatchUploads calls told for each file that a program sends to the link of a request, until stop is called.
func (s *Server) WatchUploads(request string, told UploadWatcher) (stop func()) {
	s.uploadWatchers.Store(request, told)
	return func() { s.uploadWatchers.Delete(request) }
}

func (s *Server) reportUpload(request, name string, file *api.Received, err error) {
	if told, ok := s.uploadWatchers.Load(request); ok {
		told.(UploadWatcher)(name, file, err)
	}
}

// programUploads records the files that programs have sent to a link. The zero value is ready.
type programUploads struct {
	mu sync.Mutex
	by map[string]*uploader // guarded by mu: by IP address; only clients with the secret get here
}

type uploader struct {
	sizes   map[string]int64 // by the names that the client gave
	hasNew  bool             // a file has arrived since the last batch was complete
	running int
	begun   int // number of all uploads, by which a timer finds out that it is outdated
}

// findOrAdd needs u.mu.
func (u *programUploads) findOrAdd(from string) *uploader {
	if u.by == nil {
		u.by = map[string]*uploader{}
	}
	if u.by[from] == nil {
		u.by[from] = &uploader{sizes: map[string]int64{}}
	}
	return u.by[from]
}

func (u *programUploads) add(from, name string, size int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := u.findOrAdd(from)
	c.sizes[name] = size
	c.hasNew = true
}

// list returns the upload of a client with this name, or all of them if the name is empty.
func (u *programUploads) list(from, name string) (files []share.Meant) {
	u.mu.Lock()
	defer u.mu.Unlock()
	sizes := u.findOrAdd(from).sizes
	if size, ok := sizes[name]; ok {
		sizes = map[string]int64{name: size}
	} else if name != "" {
		return nil
	}
	for name, size := range sizes {
		files = append(files, share.NewMeant(share.Name(name), content.ID{}, share.KindFile, size))
	}
	return files
}

func (u *programUploads) begin(from string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := u.findOrAdd(from)
	c.running++
	c.begun++
}

// resume is like begin, for a client that has uploaded a file before a restart.
func (u *programUploads) resume(from string) {
	u.begin(from)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.findOrAdd(from).hasNew = true
}

// listUnfinished returns the clients that have uploaded files which the offer has not counted yet.
func (u *programUploads) listUnfinished() (addresses []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for from, c := range u.by {
		if c.hasNew {
			addresses = append(addresses, from)
		}
	}
	return addresses
}

func (u *programUploads) isEmpty() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.by) == 0
}

// end calls complete after a pause, if a file has arrived and the client has begun no other upload. It reports whether a file
// has arrived in this batch.
func (u *programUploads) end(from string, pause time.Duration, complete func()) (hasBatch bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := u.findOrAdd(from)
	c.running--
	if c.running > 0 {
		return c.hasNew
	}
	begun := c.begun
	time.AfterFunc(pause, func() {
		u.mu.Lock()
		isComplete := c.hasNew && c.begun == begun
		c.hasNew = c.hasNew && !isComplete
		u.mu.Unlock()
		if isComplete {
			complete()
		}
	})
	return c.hasNew
}
