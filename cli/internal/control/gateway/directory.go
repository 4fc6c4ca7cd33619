package gateway

import (
	"bufio"
	"cmp"
	_ "embed"
	"html"
	"html/template"
	"iter"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share"
)

const pageRows = 10_000

type dirRow struct {
	name string
	dir  bool
	path share.Path
	// entry describes a file; it is not set for directories.
	entry share.Entry
}

// PassParam is the query parameter with which a link proves that it may open its content. The gateway does not check it,
// but repeats it in the links of a directory's listing.
const PassParam = "pass"

// passMax is the length of the longest pass that is repeated, in bytes.
const passMax = 64

// List returns the page of a directory's listing that a request asks for.
func (g *Gateway) List(r *http.Request, m share.Meant) (*Listing, error) {
	from, _ := strconv.Atoi(r.URL.Query().Get("from"))
	from = max(from, 0)
	var rows []dirRow
	seen := 0
	more := false
	err := forEachChild(g.cfg.Library.ReadChildren(r.Context(), m, g.openOptions()), m.Path, func(e dirRow) bool {
		seen++
		if seen <= from {
			return true
		}
		if len(rows) == pageRows {
			more = true
			return false
		}
		rows = append(rows, e)
		return true
	})
	if err != nil {
		return nil, err
	}
	pass := r.URL.Query().Get(PassParam)
	list := &Listing{Texts: preferredLanguageTexts(r), Version: describeVersion(m), IsUnencrypted: g.cfg.IsUnencrypted}
	timeOf, end := g.cfg.Library.FetchTimes(r.Context(), m)
	defer end()
	for i, e := range rows {
		file := ListedFile{Name: share.Escape(e.name), URL: g.entryURL(pass, m, e.path), Position: from + i, Dir: e.dir}
		if !e.dir {
			file.Size = e.entry.Size
			if at := timeOf(e.path); !at.IsZero() {
				file.Time = at.Format(list.Say("day"))
			}
		}
		list.Files = append(list.Files, file)
	}
	if more {
		list.More = hrefAttr(g.entryURL(pass, m, m.Path, "from="+strconv.Itoa(from+pageRows)))
	}
	list.Archive, err = url.Parse(g.entryURL(pass, m, m.Path, "format=zip"))
	return list, err
}

// serveDirPage sends the listing of a directory as an HTML page.
func (g *Gateway) serveDirPage(w http.ResponseWriter, r *http.Request, m share.Meant) error {
	list, err := g.List(r, m)
	if err != nil {
		return err
	}
	h := w.Header()
	Seal(h, g.cfg.PagePolicy)
	if g.cfg.Scripts {
		list.AllowScript(h)
	}
	h.Set("Content-Type", "text/html; charset=utf-8")
	if r.Method == http.MethodHead {
		return nil
	}
	view := folderView{Listing: list, Style: template.CSS(g.cfg.Style), Title: share.Escape(cmp.Or(string(m.Name), m.ID.String())),
		Above: g.parentLinks(r.URL.Query().Get(PassParam), m, list.Say("all"))}
	out := bufio.NewWriter(&patientWriter{ResponseWriter: w})
	defer out.Flush()
	folderTemplate().Execute(out, view) // ignore errors, which only mean that the connection has failed
	return nil
}

type folderView struct {
	*Listing
	Style template.CSS
	Title string
	Above []folderEntry // parent directories, outermost first
}

type folderEntry struct {
	Name string
	Href template.HTMLAttr
}

func hrefAttr(url string) template.HTMLAttr {
	return template.HTMLAttr(`href="` + html.EscapeString(url) + `"`)
}

//go:embed folder.html
var folderPage string

// folderTemplate is parsed when it is first used, because most commands don't need it.
var folderTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New("folder").Parse(folderPage)) })

func (g *Gateway) parentLinks(pass string, m share.Meant, topName string) (all []folderEntry) {
	if m.Path == "" {
		return nil
	}
	all = append(all, folderEntry{Name: topName, Href: hrefAttr(g.entryURL(pass, m, ""))})
	parts := strings.Split(string(m.Path), "/")
	for i := 1; i < len(parts); i++ {
		all = append(all, folderEntry{Name: share.Escape(parts[i-1]), Href: hrefAttr(g.entryURL(pass, m, share.Path(strings.Join(parts[:i], "/"))))})
	}
	return all
}

func (g *Gateway) entryURL(pass string, m share.Meant, p share.Path, queryParams ...string) string {
	var query []string
	if p != "" {
		query = append(query, "path="+url.QueryEscape(string(p)))
	}
	query = append(query, queryParams...)
	if pass != "" && len(pass) <= passMax {
		query = append(query, PassParam+"="+url.QueryEscape(pass))
	}
	return strings.TrimSuffix(cmp.Or(g.cfg.Base, "/b3/"+m.ID.Hex())+"?"+strings.Join(query, "&"), "?")
}

// forEachChild calls fn for each entry of one directory, until fn returns false. The argument in is the path of
// the directory. Each subdirectory is reported once.
func forEachChild(entries iter.Seq2[share.Entry, error], in share.Path, fn func(dirRow) bool) error {
	last := ""
	for e, err := range entries {
		if err != nil {
			return err
		}
		name, _, below := strings.Cut(relativeTo(in, e.Path), "/")
		if name == "" || (below && name == last) {
			continue // skip the directory itself, which has an entry if it is empty, and subdirectories that were already reported
		}
		if below {
			last = name
		}
		if !fn(dirRow{name: name, dir: below || e.Kind == share.KindDir, path: share.Path(path.Join(string(in), name)), entry: e}) {
			return nil
		}
	}
	return nil
}

// relativeTo returns the path p relative to the directory parent, which contains p. If parent is empty, the result is p
// itself.
func relativeTo(parent, p share.Path) string {
	return strings.TrimPrefix(strings.TrimPrefix(string(p), string(parent)), "/")
}
