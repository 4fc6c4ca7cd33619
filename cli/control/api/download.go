package api

import (
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Done is the result of a completed download.
type Done struct {
	Name         share.Name         `json:"name"`
	ID           content.ID         `json:"id"`
	Kind         share.Kind         `json:"kind"`
	Path         string             `json:"path"`              // absolute path where the download was saved; "-" if it was streamed
	Size         int64              `json:"size"`              // bytes; for a directory, the total of its files
	Files        int64              `json:"files"`             // number of files; 1 for a file
	BytesFetched int64              `json:"bytes_fetched"`     // bytes that were downloaded from other peers or mirrors
	Seconds      float64            `json:"seconds"`           // duration of the download
	Already      bool               `json:"already,omitempty"` // true: the same content was already at this path, so nothing was written
	Sources      []share.SourceStat `json:"sources"`           // sources of the download, most bytes first
	Corrupt      []peer.ID          `json:"corrupt,omitempty"` // peers that sent wrong data and are not used any more

	CorruptMirrors []string `json:"corrupt_mirrors,omitempty"` // URLs of mirrors that sent wrong data and are not used any more

	Problems // files of a directory that could not be saved; all other files were saved

	Shared *share.Scope `json:"shared,omitempty"` // the peers that may download the content from this peer now; left out: none
	// true: this peer does not share the download with others, because its source shares it with certain
	// peers only
	Kept bool `json:"kept,omitempty"`
	Told
}

func NewDone(g share.Got) *Done {
	d := &Done{Name: g.Name, ID: g.ID, Kind: g.Kind, Path: g.Path, Size: g.Size, Files: g.Files,
		BytesFetched: g.BytesFetched, Seconds: Seconds(g.Took), Already: g.Already,
		Sources: g.Sources, Corrupt: g.Corrupt, CorruptMirrors: g.CorruptMirrors,
		Shared: g.Shared, Kept: g.Kept, Problems: Problems{First: g.Problems, Count: g.ProblemCount}}
	if d.Path == "" {
		d.Path = "-"
	}
	if d.Sources == nil {
		d.Sources = []share.SourceStat{}
	}
	return d
}

// Problems lists files of a directory that could not be saved or shared, or that are still shared in an
// earlier version. Files that the user excluded are not listed.
type Problems struct {
	First []share.Problem `json:"problems,omitempty"`      // the first 20 files of the directory with a problem, sorted by path
	Count int64           `json:"problem_count,omitempty"` // number of all files with a problem
}

func ProblemsOf(s share.Share) Problems { return Problems{First: s.Problems, Count: s.ProblemCount} }

// Received reports a file that a browser sent to this peer, or an offer that was downloaded completely.
type Received struct {
	Path    string  `json:"path"`              // absolute path where the file or offer was saved; "-" if it was streamed
	Size    int64   `json:"size"`              // bytes
	From    string  `json:"from"`              // IP address of the browser, or peer ID of the offer's sender
	Alias   string  `json:"alias,omitempty"`   // name that the sender of an offer gives itself; untrusted text: escape it before showing
	Items   int     `json:"items,omitempty"`   // number of files and directories in the offer
	Seconds float64 `json:"seconds,omitempty"` // seconds since the offer was requested
	Saved   []*Done `json:"saved,omitempty"`   // result for each file and directory of an offer; a stream sends separate lines instead
	Told
}

func (*Done) Event() string     { return "done" }
func (*Received) Event() string { return "received" }

// ParseWhat parses the name, ID or link of a request. If literal is true, the text is a name even if it looks
// like an ID or link. ParseWhat refuses codes of p2pshare send, because a search publishes the hash of the
// name, which would reveal the code.
func ParseWhat(what string, literal bool) (share.What, error) {
	if literal {
		return share.ParseLiteral(what)
	}
	if share.LooksLikeCode(what) {
		return share.What{}, ErrCode
	}
	return share.ParseWhat(what)
}

// ScopeText describes in words which peers may download a share with this scope.
func ScopeText(l *share.Library, c share.Scope) string {
	if l.Kept(c) {
		return "you only"
	}
	return c.Who()
}

var ErrCode = fault.Errorf(fault.Usage, "that looks like a code of p2pshare send, which is not searched for as a name").WithKey("error.is_code", nil).
	WithHint("p2pshare get CODE takes it, and POST /api/v1/receive; a name that looks like one is got with --literal")
