package api

import (
	"cmp"

	"github.com/p2pshare/p2pshare/share"
)

// Got has the fields of share.Got without its JSON method, which would skip the other fields of Done.
type Got share.Got

// Done is the result of a completed download.
type Done struct {
	Got
	Path    string  `json:"path"`    // absolute path where the download was saved; "-" if it was streamed
	Seconds float64 `json:"seconds"` // duration of the download
	// true: the user has added this share on this peer, and no data came from others
	OwnShare bool `json:"own_share,omitempty"`
	Told
}

func NewDone(g share.Got) *Done {
	d := &Done{Got: Got(g), Path: cmp.Or(g.Path, "-"), Seconds: Seconds(g.Took)}
	d.Got.Path, d.Took = "", 0 // the fields above replace them
	if d.Sources == nil {
		d.Sources = []share.SourceStat{}
	}
	return d
}

// Unsaved returns the files of a directory that could not be saved. All other files were saved.
func (d *Done) Unsaved() Problems { return Problems{d.Problems, d.ProblemCount} }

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

	Tally share.Tally `json:"tally,omitzero"` // for one offer: the files that were saved
	Told
}

func (*Done) Event() string     { return "done" }
func (*Received) Event() string { return "received" }

// ScopeText describes in words which peers may download a share with this scope.
func ScopeText(l *share.Library, c share.Scope) string {
	if l.Kept(c) {
		return "you only"
	}
	return c.Who()
}
