package wire

import (
	"bytes"
	"fmt"
	"io"

	"github.com/libp2p/go-libp2p/core/protocol"
)

// ThumbnailProtocol has one request on each stream: the 32 bytes of a content ID. The answer is a ThumbnailStatus. After
// ThumbnailFollows, the rest of the stream is a JPEG file of at most ThumbnailMax bytes.
const (
	ThumbnailProtocol protocol.ID = "/p2pshare/thumbnail/1"
	ThumbnailMax                  = 64 << 10
)

type ThumbnailStatus byte

const (
	ThumbnailFollows     ThumbnailStatus = iota
	ThumbnailNone                        // the file is not a picture that the peer can read
	ThumbnailUnavailable                 // any other reason; another peer may have a thumbnail
)

// ReadThumbnail reads an answer. It does not decode the picture.
func ReadThumbnail(r io.Reader) (ThumbnailStatus, []byte, error) {
	answer, err := io.ReadAll(io.LimitReader(r, 1+ThumbnailMax+1))
	switch {
	case err != nil:
		return 0, nil, err
	case len(answer) == 1 && ThumbnailStatus(answer[0]) != ThumbnailFollows:
		return ThumbnailStatus(answer[0]), nil, nil
	case len(answer) > 1+ThumbnailMax || !bytes.HasPrefix(answer, []byte{byte(ThumbnailFollows), 0xff, 0xd8, 0xff}):
		return 0, nil, fmt.Errorf("%w: not a thumbnail", ErrMalformed)
	}
	return ThumbnailFollows, answer[1:], nil
}
