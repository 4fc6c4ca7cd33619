package folder

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file decides whether what a browser is about to upload is shared already: under the same name, with the same bytes. The
// browser first asks which things are worth a comparison, so that it sends no others twice.

const (
	PathAlike   = PathUploads + "/alike"
	PathCompare = PathUploads + "/compare"
)

// Chosen is a file or directory that the user has chosen in a browser.
type Chosen struct {
	Name string `json:"name"`
	Size int64  `json:"size"` // bytes; for a directory, the total of its files
}

// AlikeRequest is the body of POST /uploads/alike.
type AlikeRequest struct {
	Things []Chosen `json:"things,omitempty"`
}

// Alike lists the things that have the name and the size of a share. POST /uploads/compare tells whether they are shared.
type Alike struct {
	Indexes []int `json:"indexes,omitempty"` // positions in the request, from 0; left out: none
}

// Compared is the answer of POST /uploads/compare.
type Compared struct {
	SharedAs string `json:"shared_as,omitempty"` // absolute path of a share with this name and these bytes; left out: there is none
}

func (*Alike) Event() string    { return "alike" }
func (*Compared) Event() string { return "compared" }

func (f *Folder) listAlike(r *http.Request, req AlikeRequest) (api.Event, error) {
	shares, err := f.findAlikeShares(r.Context(), req.Things...)
	if err != nil {
		return nil, err
	}

	alike := &Alike{}
	for i, thing := range req.Things {
		if len(shares[thing.normalize()]) > 0 {
			alike.Indexes = append(alike.Indexes, i)
		}
	}
	return alike, nil
}

// normalize returns c with the name that its share would have.
func (c Chosen) normalize() Chosen {
	name, _ := share.ParseName(c.Name) // no share has an invalid name
	return Chosen{string(name), c.Size}
}

// findAlikeShares returns the user's intact shares for other people that have the name and the size of one of the things.
func (f *Folder) findAlikeShares(ctx context.Context, things ...Chosen) (map[Chosen][]share.Share, error) {
	found := map[Chosen][]share.Share{}
	for _, thing := range things {
		found[thing.normalize()] = nil
	}
	isWanted := func(name share.Name, size int64) bool {
		_, ok := found[Chosen{string(name), size}]
		return ok
	}

	for s, err := range f.library.ListPage(ctx, share.ListOptions{Match: isWanted}) {
		if err != nil {
			return nil, err
		}
		isForOthers := s.Owner.IsZero() && !s.Download && !f.library.Kept(s.Scope)
		if isForOthers && s.State == share.StateShared && !f.library.HasEnded(s) {
			key := Chosen{string(s.Name), s.Size}
			found[key] = append(found[key], s)
		}
	}
	return found, nil
}

// comparison is the JSON object with which the body of POST /uploads/compare begins. The bytes of the files follow, in its order.
type comparison struct {
	Name  string         `json:"name"`
	Files []comparedFile `json:"files"`
}

type comparedFile struct {
	Path string `json:"path"` // in the directory; empty for a single file
	Size int64  `json:"size"`
	id   content.ID
}

// serveComparison answers POST /uploads/compare. It saves nothing.
func (f *Folder) serveComparison(w http.ResponseWriter, r *http.Request) {
	path, err := f.findEqualShare(r.Context(), api.PatientBody(w, r))
	if path == "" {
		w.Header().Set("Connection", "close") // necessary because the rest of the body may be unread
	}
	if err != nil {
		api.WriteError(w, err)
		return
	}
	api.NewStream(w, r, api.ContentTypeLines).Send(&Compared{SharedAs: path})
}

func (f *Folder) findEqualShare(ctx context.Context, body io.Reader) (path string, _ error) {
	var c comparison
	head := json.NewDecoder(io.LimitReader(body, api.RequestMax))
	if err := head.Decode(&c); err != nil || len(c.Files) == 0 {
		return "", fault.Errorf(fault.Usage, "the body must begin with a JSON object that has a name and files")
	}

	thing := Chosen{Name: c.Name}
	for _, file := range c.Files {
		thing.Size += file.Size
		if err := cmp.Or(content.CheckSize(file.Size), content.CheckSize(thing.Size)); err != nil {
			return "", fault.Errorf(fault.Usage, "%v", err)
		}
	}
	shares, err := f.findAlikeShares(ctx, thing)
	alike := shares[thing.normalize()]
	if len(alike) == 0 { // otherwise the size of a real share limits the memory for the hashes
		return "", err
	}

	data := io.MultiReader(head.Buffered(), body)
	group := make([]byte, content.GroupSize)
	for i, file := range c.Files {
		c.Files[i].id, err = hashStream(data, file.Size, group)
		if err != nil {
			return "", fault.Errorf(fault.Usage, "the body does not have the listed files: %v", err)
		}
	}

	if i := slices.IndexFunc(alike, func(s share.Share) bool { return f.hasExactly(ctx, s, c.Files) }); i >= 0 {
		path = alike[i].Path
	}
	return path, nil
}

// hashStream returns the content ID of the next size bytes. group is a buffer for one chunk group.
func hashStream(in io.Reader, size int64, group []byte) (content.ID, error) {
	outboard := content.NewOutboard(size)
	for i := range outboard.Groups() {
		data := group[:content.GroupLen(size, i)]
		if _, err := io.ReadFull(in, data); err != nil {
			return content.ID{}, err
		}
		outboard.SetGroup(i, data)
	}
	return outboard.ID(), nil
}

// hasExactly reports whether a share has these files and no others. It is false if its listing can't be read.
func (f *Folder) hasExactly(ctx context.Context, s share.Share, files []comparedFile) bool {
	if s.Files != int64(len(files)) {
		return false
	}
	if s.Kind != share.KindDir {
		return files[0].Path == "" && files[0].id == s.ID
	}

	ids := map[share.Path]content.ID{}
	for _, file := range files {
		path, _ := share.ParsePath(file.Path) // no listing has an invalid path
		ids[path] = file.id
	}
	for e, err := range f.library.Entries(ctx, share.What{ID: s.ID}, share.FindOptions{}) {
		if err != nil || (e.Kind == share.KindFile && ids[e.Path] != e.ID) {
			return false
		}
	}
	return true
}
