package gateway

import (
	"net/http"
	"strconv"
)

// WantsThumbnail reports whether a request for a file asks for its thumbnail instead.
func WantsThumbnail(r *http.Request) bool { return r.URL.Query().Get("format") == "thumbnail" }

// ServeThumbnail answers with the results of Library.Thumbnail. The bytes may come from a stranger, so their media type is fixed.
// Without a thumbnail, the status is 204, because that is no fault: the page keeps the file's icon.
func ServeThumbnail(w http.ResponseWriter, small []byte, err error) {
	h := w.Header()
	Seal(h, policyFile)
	h.Set("Cache-Control", "no-store") // unlike a file, a thumbnail is not verified by the ID in its URL
	if err != nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	h.Set("Content-Type", "image/jpeg")
	h.Set("Content-Length", strconv.Itoa(len(small)))
	(&patientWriter{w}).Write(small)
}
