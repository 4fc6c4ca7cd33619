package links

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/share"
)

// linkView is the data for the page of a link. If neither Opened nor Notice is set, the page only asks for
// the code that opens the link.
type linkView struct {
	language.Texts
	Notice string // shown below Title on a page that has nothing else

	Opened, Offered bool
	From, Title     string
	Text            string // the message of an offer, unchanged
	Part            string // how many files the offer has; empty: all
	Size            string // total size of the items; empty if it is unknown
	Items           []gateway.ListedFile
	Listing         *gateway.Listing // of several items, or of the only directory; otherwise nil
	More            int              // number of items that are not in the list
	Once            bool             // the link ends with the first complete download
	Expires         string
	Peers           string // the sender in the form of a page link; empty: no encrypted download
	LockedCode      string // see lockCode; empty: the token does not lead to the encrypted download
	Receive, Sent   bool
	Max             int64  // maximum size of a received file in bytes
	MaxSize         string // Max as text
}

// linkItemsShown is how many items the page lists; the archive has all of them.
const linkItemsShown = 10_000

func (l *servedLink) pageView(r *http.Request) *linkView {
	in := preferredLanguageTexts(r)
	v := &linkView{Texts: in, Opened: true, Offered: l.offer != "", From: escapeForPage(l.from), Text: l.text, More: max(0, len(l.items)-linkItemsShown),
		Expires: l.expires.Format(in.Say("dayAndTime")),
		Receive: l.req.Receive != "", Sent: r.URL.Query().Get("sent") != "", Max: l.req.ReceiveBytes, MaxSize: in.Size(l.req.ReceiveBytes)}
	sum := int64(0)
	known := true
	dirs := false
	items := l.listCurrentItems()
	for n, m := range items {
		sum += m.Size
		known = known && m.Size >= 0
		dirs = dirs || m.Kind == share.KindDir
		if n >= linkItemsShown {
			continue
		}
		v.Items = append(v.Items, gateway.ListedFile{Name: escapeForPage(string(m.Name)), URL: "/file/" + strconv.Itoa(n), Position: n, Size: m.Size, Dir: m.Kind == share.KindDir})
	}
	if len(l.items) > 1 {
		v.Listing = &gateway.Listing{Texts: in, Files: v.Items, Archive: &url.URL{Path: "/all.zip"}, IsUnencrypted: true}
	} else if dirs {
		v.Listing, _ = l.newGateway(v.Items[0].URL).List(r, items[0]) // after an error, the page links to the directory, which explains it
	}
	if known {
		v.Size = in.Size(sum)
	}
	offer := l.findOffer()
	v.Once = offer.Uses == 1
	if t := offer.Tally; t.IsPartial() {
		v.Part = in.Say("onlyFilesHere", "{count}", strconv.FormatInt(t.Files, 10), "{total}", strconv.FormatInt(t.Of, 10))
	}
	switch {
	case len(l.items) == 0 && l.offer != "":
		v.Title = in.Say("message")
	case len(l.items) == 0 && v.From != "":
		v.Title = in.Say("sendFilesTo", "{name}", v.From)
		v.From = ""
	case len(l.items) == 0:
		v.Title = in.Say("sendFiles")
	case len(l.items) == 1:
		v.Title = v.Items[0].Name
	case dirs:
		v.Title = in.Say("filesAndFolders", "{count}", strconv.Itoa(len(l.items)))
	default:
		v.Title = in.Say("filesForYou", "{count}", strconv.Itoa(len(l.items)))
	}
	return v
}

// findOffer returns the offer of the link, and the zero value for other links.
func (l *servedLink) findOffer() share.Offer {
	if l.offer == "" || l.contents.Library == nil {
		return share.Offer{}
	}
	for _, o := range l.contents.Library.Offers() {
		if o.ID == l.offer {
			return o
		}
	}
	return share.Offer{}
}

// listPagePeers returns the sender in the form of a page link, or "" if there is no encrypted download.
func (l *servedLink) listPagePeers() string {
	if l.offer == "" || l.contents.Node == nil {
		return ""
	}
	peers := l.contents.Node.BrowserAddrs()
	if len(peers) == 0 {
		return ""
	}
	return strings.TrimPrefix(share.CodeLink{Peers: peers}.OnPage(""), "#/")
}

// respondWithNotice answers with a page that has only a title and a notice, given by the keys of their texts. The
// page's script and other programs get them as plain text.
func (l *servedLink) respondWithNotice(w http.ResponseWriter, r *http.Request, status int, title, notice string, values ...string) {
	in := preferredLanguageTexts(r)
	title = in.Say(title)
	notice = in.Say(notice, values...)
	if r.Method == http.MethodPut || r.URL.Path == "/takes" || l.isFromProgram(r) {
		http.Error(w, title+" "+notice, status)
		return
	}
	w.Header().Set("Content-Security-Policy", contentSecurityPolicy())
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	linkTemplate().Execute(w, &linkView{Texts: in, Title: title, Notice: notice})
}
