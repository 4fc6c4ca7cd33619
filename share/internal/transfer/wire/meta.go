package wire

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/names"
)

// Protocol IDs for streams.
const (
	MetaProtocol protocol.ID = "/p2pshare/meta/1"
	DataProtocol protocol.ID = "/p2pshare/data/1"
	// PassedOnProtocol is a protocol that peers announce to show that they support DataRequest.PassedOn. No
	// stream uses this protocol.
	PassedOnProtocol protocol.ID = "/p2pshare/data/1/passed-on"
	// CompressionProtocol is a protocol that peers announce to show that they support DataRequest.Compress. No
	// stream uses this protocol.
	CompressionProtocol protocol.ID = "/p2pshare/data/1/zstd"
)

// Limits of the meta protocol.
const (
	MetaLineMax      = 96 << 10 // sufficient for an envelope of 64 KiB in base64 and its JSON
	MetaManifestsMax = 64       // per answer
	ListTotalMax     = 10_000   // largest total that a peer reports for its list of shares, even if the list is longer
	CursorMax        = 64       // length of a list's cursor in bytes
	HavesMax         = 2048     // ranges of chunk groups per answer
	PeersMax         = 16       // peers per answer
	PeerAddrsMax     = 4        // addresses per peer
)

// MetaRequest is a request of the meta protocol. A peer sends it as one line of JSON ([WriteLine]), and then reads lines
// ([ReadLine]) with a [MetaAnswer] each, until one has End:
//
//	→ {"op":"name","key":"1220…"}
//	← {"manifest":{…}}
//	← {"end":true}
//
// Read of package manifest asks, and Server.AnswerMeta of package serve answers.
type MetaRequest struct {
	Op    string       `json:"op"`
	Key   string       `json:"key,omitempty"`   // for OpName
	ID    string       `json:"id,omitempty"`    // for OpID, OpNewest, OpHaves and OpEdit
	Was   string       `json:"was,omitempty"`   // for OpEdit
	After string       `json:"after,omitempty"` // for OpList: value of Next in the previous answer; untrusted
	First int64        `json:"first,omitempty"` // for OpHaves: the first chunk group to report; untrusted
	Query *names.Query `json:"query,omitempty"` // for OpSearch; untrusted

	Inside bool `json:"inside,omitempty"` // for OpSearch: also search inside directories, and match as names.Matcher does
	All    bool `json:"all,omitempty"`    // for OpList: also list shares whose files are changed or missing, or whose manifests have expired
}

// Values of MetaRequest.Op.
const (
	OpName   = "name"
	OpID     = "id"
	OpList   = "list"
	OpHaves  = "haves"
	OpSearch = "search"
	OpNewest = "newest" // the present version of the watched share whose link has the ID
	OpEdit   = "edit"   // whether programs have turned the content Was into ID
)

// MetaAnswer is one line of an answer. It has either a manifest or, in the last line, End and a summary.
type MetaAnswer struct {
	Manifest json.RawMessage `json:"manifest,omitempty"`
	End      bool            `json:"end,omitempty"`
	Error    string          `json:"error,omitempty"`
	Total    int             `json:"total,omitempty"`   // last line of OpList
	Alias    string          `json:"alias,omitempty"`   // last line of OpList: name of the device; untrusted
	Next     string          `json:"next,omitempty"`    // last line of OpList: cursor for the next request; untrusted
	Kind     names.Kind      `json:"kind,omitempty"`    // only in the last line of an answer to OpID: kind of a replica, which has no manifest; untrusted
	Partial  bool            `json:"partial,omitempty"` // last line of OpSearch: there are more results
	Edited   bool            `json:"edited,omitempty"`  // last line of OpName or OpID: the peer has shared such a file, and changed it since; of OpEdit: yes
	Scope    *Scope          `json:"scope,omitempty"`   // restrictions of a manifest or, in the last line of OpID, of the content; nil: unknown

	// The following fields answer MetaRequest.Inside and are untrusted.
	Inside string `json:"inside,omitempty"`
	Dirs   []Dir  `json:"dirs,omitempty"`

	// The following fields answer OpHaves and are untrusted.
	Size  int64      `json:"size,omitempty"`
	All   bool       `json:"all,omitempty"`
	Haves [][2]int64 `json:"haves,omitempty"`
	More  int64      `json:"more,omitempty"`
	Peers []Peer     `json:"peers,omitempty"`
}

// Peer is one peer in the answer to OpHaves.
type Peer struct {
	ID    string   `json:"id"`
	Addrs []string `json:"addrs"`
}

// ReadLine reads one line of at most MetaLineMax bytes and returns it without its newline. The result is
// valid until the next read. r must come from NewLineReader. It returns io.EOF at the end of the stream.
func ReadLine(r *bufio.Reader) ([]byte, error) {
	line, err := r.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) || len(line) > MetaLineMax+1 {
		return nil, ErrLineTooLong
	}
	if err == io.EOF && len(line) > 0 {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, err
	}

	return line[:len(line)-1], nil
}

// NewLineReader returns a reader for [ReadLine].
func NewLineReader(r io.Reader) *bufio.Reader { return bufio.NewReaderSize(r, MetaLineMax+1) }

// DecodeMetaRequest decodes a line. It does not validate the fields.
func DecodeMetaRequest(line []byte) (q MetaRequest, err error) {
	err = strictjson.Decode(line, &q)
	return q, err
}

// DecodeMetaAnswer decodes a line. It does not validate the fields.
func DecodeMetaAnswer(line []byte) (a MetaAnswer, err error) {
	err = strictjson.Decode(line, &a)
	return a, err
}

// WriteLine writes v as one line of JSON.
func WriteLine(w io.Writer, v any) error {
	line, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(line, '\n'))
	return err
}

// ListFault checks the last line of an answer to OpList. n is the number of manifests before it. ListFault
// returns a description of the error, or "".
func (a MetaAnswer) ListFault(n int) string {
	switch {
	case a.Total < n || a.Total > ListTotalMax:
		return fmt.Sprintf("its list of %d shares has the impossible total %d", n, a.Total)
	case len(a.Next) > CursorMax:
		return fmt.Sprintf("its list has a cursor of %d bytes", len(a.Next))
	}
	return ""
}
