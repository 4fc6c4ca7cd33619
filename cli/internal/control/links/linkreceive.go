package links

import (
	"errors"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// The page's script uploads files one by one. It first asks whether the link accepts the next file, because
// browsers show no response before they have sent the whole file. Without JavaScript, the page's form uploads
// all files together.

// markMax is the maximum length in bytes of a mark, which the page's script creates to identify a file.
const markMax = 64

// receivedMax is how many received files a link lists.
const receivedMax = 100

// serveAcceptCheck responds with status 204 if the link accepts a file of this name and size, otherwise with an error.
// If the same file was saved already (see markMax), it responds with the name of the saved file. So if a
// phone loses its Wi-Fi before it receives the response to an upload, it does not send the file again.
func (l *servedLink) serveAcceptCheck(w http.ResponseWriter, r *http.Request) {
	if saved, ok := l.saved.Load(r.URL.Query().Get("mark")); ok {
		respondSaved(w, http.StatusOK, saved.(string))
		return
	}
	size, err := strconv.ParseInt(r.URL.Query().Get("size"), 10, 64)
	if err != nil || size < 0 {
		http.Error(w, "p2pshare: the size is missing", http.StatusBadRequest)
		return
	}
	if err := l.checkAcceptable(r.URL.Query().Get("name"), size); err != nil {
		l.refuseFile(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (l *servedLink) checkAcceptable(name string, size int64) error {
	if size > l.req.ReceiveBytes {
		return share.ErrTooLarge
	}
	l.mu.Lock()
	full := l.files >= l.req.ReceiveFiles
	l.mu.Unlock()
	if full {
		return errLinkFull
	}
	return l.contents.Library.MayReceive(l.req.Receive, name, size)
}

var errLinkFull = fault.Errorf(fault.Refused, "the link takes no more files")

func (l *servedLink) receiveRawFile(w http.ResponseWriter, r *http.Request) {
	file, err := l.checkAndSaveBody(w, r, r.URL.Query().Get("name"))
	if err != nil {
		l.refuseFile(w, r, err)
		return
	}
	if mark := r.URL.Query().Get("mark"); mark != "" && len(mark) <= markMax {
		l.saved.Store(mark, file.Path)
	}
	respondSaved(w, http.StatusCreated, file.Path)
}

func (l *servedLink) checkAndSaveBody(w http.ResponseWriter, r *http.Request, name string) (ReceivedFile, error) {
	if err := l.checkAcceptable(name, max(0, r.ContentLength)); err != nil {
		return ReceivedFile{}, err
	}
	return l.saveUploadedFile(r, name, api.PatientBody(w, r))
}

func respondSaved(w http.ResponseWriter, status int, path string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	io.WriteString(w, escapeForPage(filepath.Base(path)))
}

// receiveForm saves the files of a form as they arrive.
func (l *servedLink) receiveForm(w http.ResponseWriter, r *http.Request) {
	patient := api.PatientBody(w, r)
	most := int64(math.MaxInt64)
	if files := int64(l.req.ReceiveFiles); l.req.ReceiveBytes < (most-api.BodyMax)/files {
		most = l.req.ReceiveBytes*files + api.BodyMax
	}
	r.Body = http.MaxBytesReader(w, io.NopCloser(patient), most)
	parts, err := r.MultipartReader()
	if err != nil {
		http.Error(w, "p2pshare: files are sent by the page's form", http.StatusUnsupportedMediaType)
		return
	}
	for {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			http.Redirect(w, r, "/?sent=1", http.StatusSeeOther)
			return
		}
		if err == nil && part.FormName() == "file" && part.FileName() != "" {
			_, err = l.saveUploadedFile(r, part.FileName(), part)
		}
		if err != nil {
			l.refuseFile(w, r, err)
			return
		}
	}
}

func (l *servedLink) saveUploadedFile(r *http.Request, name string, in io.Reader) (ReceivedFile, error) {
	l.mu.Lock()
	full := l.files >= l.req.ReceiveFiles
	if !full {
		l.files++
	}
	l.mu.Unlock()
	if full {
		return ReceivedFile{}, errLinkFull
	}
	from := remoteHost(r)
	receive := l.contents.Library.ReceiveFromBrowser
	if l.servesItsUploads() {
		receive = l.contents.Library.ReceiveForGuests
	}
	saved, size, err := receive(from, l.req.Receive, name, in, l.req.ReceiveBytes)
	if err != nil {
		l.mu.Lock()
		l.files--
		l.mu.Unlock()
		return ReceivedFile{}, err
	}
	l.mu.Lock()
	l.received++
	l.last = append(l.last, ReceivedFile{saved, size, from})
	l.last = l.last[max(0, len(l.last)-receivedMax):]
	l.mu.Unlock()
	l.arrived()
	l.told(&api.Received{Path: saved, Size: size, From: from})
	return ReceivedFile{saved, size, from}, nil
}

// servesItsUploads reports whether the link receives files into the directory that it serves, as a common album does.
func (l *servedLink) servesItsUploads() bool {
	return l.path != "" && share.Contains(l.path, l.req.Receive)
}

func (l *servedLink) refuseFile(w http.ResponseWriter, r *http.Request, err error) {
	in := preferredLanguageTexts(r)
	status := fault.Of(err).Code.Status()
	why := fault.OneLine(fault.Of(err).Message)
	switch {
	case errors.Is(err, errLinkFull):
		why = in.Say("noMoreFiles")
	case errors.Is(err, share.ErrTooLarge), errors.As(err, new(*http.MaxBytesError)):
		status = http.StatusRequestEntityTooLarge
		if !l.isRequest { // its limit is for all files together
			why = in.Say("tooLarge", "{size}", in.Size(l.req.ReceiveBytes))
		}
	case errors.Is(err, share.ErrNoSpace):
		why = in.Say("noSpace")
		l.noSpace(remoteHost(r), err)
	case errors.Is(err, share.ErrBadName):
		status = http.StatusBadRequest
		why = in.Say("badName")
	case errors.Is(err, os.ErrDeadlineExceeded):
		why = in.Say("nothingArrived")
	}
	http.Error(w, why, status)
}
