package wire

import (
	"bufio"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// ProgressProtocol lets a download tell a source how far it is. The download sends lines of JSON: a ShareRef, and then a Progress
// in each ProgressEvery. The source answers the one that has an End with a Farewell.
const ProgressProtocol protocol.ID = "/p2pshare/progress/1"

const ProgressEvery = time.Second

// Progress is only the word of the download.
type Progress struct {
	Bytes int64 `json:"bytes,omitempty"`   // verified so far
	Needs int64 `json:"needs_s,omitempty"` // seconds until the end, at the rate so far of the other sources; 0: unknown
	// Serves is true if the other downloads can get groups from this peer. At the end, it means that the peer keeps seeding.
	Serves bool   `json:"serves,omitempty"`
	Lasts  int64  `json:"lasts_s,omitempty"` // seconds for which it serves at most; 0: no limit
	End    Ending `json:"end,omitempty"`
}

// Ending says how a download has ended. An unknown one counts as EndedWithPart.
type Ending string

const (
	EndedWithAll  Ending = "all"
	EndedWithPart Ending = "part"
)

// Farewell tells a download that has ended whether the others can go on without it.
type Farewell struct {
	Stays Stay `json:"stays,omitempty"`
}

// Stay says for how long a peer serves a whole share.
type Stay string

const (
	StaysNot     Stay = ""
	StaysBriefly Stay = "briefly" // a finished download, for the others of its swarm
	StaysOn      Stay = "on"
)

// ReadProgress reads a line that fits into the buffer of r, and so does ReadFarewell.
func ReadProgress(r *bufio.Reader) (Progress, error) { return readJSONLine[Progress](r) }

func ReadFarewell(r *bufio.Reader) (Farewell, error) { return readJSONLine[Farewell](r) }

func readJSONLine[T any](r *bufio.Reader) (value T, _ error) {
	line, err := ReadLine(r)
	if err != nil {
		return value, err
	}
	err = strictjson.Decode(line, &value)
	return value, err
}
