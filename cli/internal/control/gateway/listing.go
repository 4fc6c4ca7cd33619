package gateway

import (
	"context"
	"crypto/rand"
	_ "embed"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/cli/web"
	"github.com/p2pshare/p2pshare/share"
)

// Listing is the part of a page that shows files. It is a form that needs no script. After AllowScript, browsers
// replace it with the folder view of package web.
type Listing struct {
	language.Texts
	Files   []ListedFile
	Archive *url.URL          // of all files; with the parameter "pick", of some
	More    template.HTMLAttr // link to the next page; empty on the last one
	Version string            // of the directory, to which the positions refer; the parameter "version" of a pick
	Nonce   string            // set by AllowScript

	IsUnencrypted bool // see Config
}

// ListedFile is a file or directory in a Listing.
type ListedFile struct {
	Name, URL, Time string
	Position        int   // in its directory, from 0
	Size            int64 // negative if unknown
	Dir             bool
}

//go:embed listing.html
var listingPart string

var listingTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New("listing").Parse(listingPart)) })

// HTML returns the listing with its style.
func (l *Listing) HTML() (template.HTML, error) {
	var part strings.Builder
	err := listingTemplate().Execute(&part, l)
	return template.HTML(part.String()), err
}

// Label returns the text of a button that downloads files.
func (l *Listing) Label(key string) string {
	if l.IsUnencrypted {
		return l.SayUnencrypted(key)
	}
	return l.Say(key)
}

// Style returns the style sheet of the folder view.
func (l *Listing) Style() (template.CSS, error) {
	style, err := fs.ReadFile(web.Files(), "folderview.css")
	return template.CSS(style), err
}

// AllowScript adds the folder view to the policy in h, whose last directive must be script-src. It uses a nonce,
// because 'self' would also allow scripts among the shared files. The page's server must have ServeScript.
func (l *Listing) AllowScript(h http.Header) {
	l.Nonce = rand.Text()
	h.Set("Content-Security-Policy", h.Get("Content-Security-Policy")+" 'nonce-"+l.Nonce+"'")
}

// ServeScript answers GET /ui/{file} with a module of the folder view.
func ServeScript(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	script, err := fs.ReadFile(web.Files(), name)
	if err != nil || !strings.HasSuffix(name, ".js") {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
	w.Write(script)
}

// IsGrid reports whether most files are pictures.
func (l *Listing) IsGrid() bool {
	lead := 0
	for _, f := range l.Files {
		if f.Thumbnail() != "" {
			lead++
		} else if !f.Dir {
			lead--
		}
	}
	return lead > 0
}

// IsShown reports whether browsers display or play the file.
func (f ListedFile) IsShown() bool { return !f.Dir && Shows(share.Name(f.Name)) }

// Thumbnail returns the URL of a picture's thumbnail, and "" for other files.
func (f ListedFile) Thumbnail() string {
	if !f.IsShown() || !strings.HasPrefix(share.Name(f.Name).Media(), "image/") {
		return ""
	}
	return f.urlWith("format=thumbnail")
}

// Href returns the link that opens the file. The parameter "look" tells a link for guests that this is no download.
func (f ListedFile) Href() template.HTMLAttr {
	if f.IsShown() {
		return hrefAttr(f.urlWith("look"))
	}
	return hrefAttr(f.URL)
}

func (f ListedFile) urlWith(param string) string {
	if strings.Contains(f.URL, "?") {
		return f.URL + "&" + param
	}
	return f.URL + "?" + param
}

// Picks has the entries that were ticked in a Listing, by their positions. Names would make the URL too long. Each value has the
// picks inside that entry, where "" is the whole entry.
type Picks map[int][]string

// ParsePicks reads the parameters "pick" of a request. Each has picks with dots between them. A pick such as 2/0 means the first
// entry of the third entry.
func ParsePicks(r *http.Request) (Picks, error) {
	lists := r.URL.Query()["pick"]
	if len(lists) == 0 {
		return nil, nil
	}
	return groupPicks(strings.Split(strings.Join(lists, "."), "."))
}

func groupPicks(texts []string) (Picks, error) {
	picks := Picks{}
	for _, text := range texts {
		first, rest, _ := strings.Cut(text, "/")
		position, err := strconv.Atoi(first)
		if err != nil {
			return nil, errBadPick()
		}
		picks[position] = append(picks[position], rest)
	}
	return picks, nil
}

// Includes reports whether a whole entry is wanted. Without any pick, all are.
func (p Picks) Includes(position int) bool { return len(p) == 0 || slices.Contains(p[position], "") }

func errBadPick() error {
	return fault.Errorf(fault.Usage, "pick must have positions of entries in this folder, as in pick=0.4.7")
}

func describeVersion(m share.Meant) string { return m.ID.Hex()[:16] }

// pickedPaths has the wanted files and directories of a directory, by their paths in its listing. If it is nil, all are wanted.
type pickedPaths map[share.Path]bool

// includes reports whether an entry, or a directory above it, is wanted.
func (picked pickedPaths) includes(entry share.Path) bool {
	for p := string(entry); p != path.Dir(p); p = path.Dir(p) {
		if picked[share.Path(p)] {
			return true
		}
	}
	return picked == nil
}

// pickPaths returns the picked entries of a directory.
func (g *Gateway) pickPaths(r *http.Request, m share.Meant, o share.OpenOptions) (pickedPaths, error) {
	picks, err := ParsePicks(r)
	if len(picks) == 0 {
		return nil, err
	}
	if shown := r.URL.Query().Get("version"); shown != "" && shown != describeVersion(m) {
		return nil, fault.Errorf(fault.NotFound, "the folder has changed: reload its page, and choose again")
	}

	picked := pickedPaths{}
	return picked, g.addPicks(r.Context(), picked, picks, m, o)
}

// addPicks adds the entries of the directory m that picks refer to.
func (g *Gateway) addPicks(ctx context.Context, picked pickedPaths, picks Picks, m share.Meant, o share.OpenOptions) error {
	children, err := g.findChildren(ctx, m, o, picks)
	if err != nil {
		return err
	}
	for position, child := range children {
		if picks.Includes(position) {
			picked[child.path] = true
			continue
		}
		if !child.dir {
			return errBadPick()
		}
		subdir := m
		subdir.Path = child.path
		if err := g.addPicksInside(ctx, picked, picks[position], subdir, o); err != nil {
			return err
		}
	}
	return nil
}

// addPicksInside is like addPicks for one value of Picks.
func (g *Gateway) addPicksInside(ctx context.Context, picked pickedPaths, inside []string, m share.Meant, o share.OpenOptions) error {
	picks, err := groupPicks(inside)
	if err != nil || m.Kind != share.KindDir {
		return errBadPick()
	}
	return g.addPicks(ctx, picked, picks, m, o)
}

// findChildren returns the entries of a directory at the positions that are keys of wanted.
func (g *Gateway) findChildren(ctx context.Context, m share.Meant, o share.OpenOptions, wanted Picks) (map[int]dirRow, error) {
	children := map[int]dirRow{}
	position := 0
	err := forEachChild(g.cfg.Library.ReadChildren(ctx, m, o), m.Path, func(child dirRow) bool {
		if wanted[position] != nil {
			children[position] = child
		}
		position++
		return len(children) < len(wanted)
	})
	if err == nil && len(children) < len(wanted) {
		err = errBadPick()
	}
	return children, err
}
