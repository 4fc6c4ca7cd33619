package gateway

import (
	"fmt"
	"net/http"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// HeaderMissing is the response header with the number of files that a response lacks; see Config.OnlyLocal.
const HeaderMissing = "P2pshare-Missing-Files"

// missingName is the name of the entry that lists these files.
const missingName = "p2pshare-missing-files.txt"

// messageName is the name of the entry with Config.Message.
const messageName = "p2pshare-message.txt"

// missingFiles has the files that an archive leaves out, so that one file that was edited or deleted does not keep a
// browser from getting the others.
type missingFiles struct {
	names map[string]bool
	text  []byte // content of the entry missingName
}

// addIfMissing reports whether the archive has to leave out an entry, and then records it.
func (m *missingFiles) addIfMissing(g *Gateway, r *http.Request, p archiveEntry) bool {
	if p.entry.Kind == share.KindDir || !g.isMissing(r, p.entry.ID) {
		return false
	}
	if m.names == nil {
		m.names = map[string]bool{}
		m.text = []byte("These files are missing, because they were changed or deleted after the link was made. Ask for a new link.\r\n\r\n")
	}
	m.names[p.name], m.text = true, fmt.Appendf(m.text, "%s\r\n", p.name)
	return true
}

// isMissing reports whether a file of this peer was changed or deleted.
func (g *Gateway) isMissing(r *http.Request, id content.ID) bool {
	return g.cfg.OnlyLocal && !g.cfg.Library.IsLocal(r.Context(), id)
}

// addedText is a text file that the gateway adds to an archive.
type addedText struct {
	archiveEntry
	text []byte
}

func (g *Gateway) listAddedTexts(missing missingFiles) (texts []addedText) {
	add := func(name string, text []byte) {
		if len(text) > 0 {
			entry := share.Entry{Kind: share.KindFile, ID: content.Root(text), Size: int64(len(text))}
			texts = append(texts, addedText{archiveEntry{name: name, entry: entry, time: g.cfg.Made}, text})
		}
	}
	add(messageName, []byte(g.cfg.Message))
	add(missingName, missing.text)
	return texts
}
