package wire

import (
	"bytes"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func FuzzRecipeRequest(f *testing.F) {
	for _, q := range []RecipeRequest{
		{Size: 1},
		{Size: content.SizeMax, Group: 9, PassedOn: true, Ranges: []Range{{0, 1}, {1, content.GroupSize - 1}}},
		{Size: 10, Ranges: []Range{{5, -1}}},
	} {
		frame := q.Append(nil, 0)
		f.Add(frame[0], frame[HeaderLen:])
	}
	f.Fuzz(func(t *testing.T, kind byte, payload []byte) {
		q, err := DecodeRecipeRequest(FrameType(kind), payload)
		if err != nil {
			return
		}
		if frame := q.Append(nil, 0); frame[0] != kind || !bytes.Equal(frame[HeaderLen:], payload) {
			t.Fatalf("%+v is encoded as %x, but was decoded from %x %x", q, frame, kind, payload)
		}
		for _, r := range q.Ranges {
			if r.Offset < 0 || r.Length < 1 || r.End() > content.GroupLen(q.Size, q.Group) {
				t.Fatalf("%+v has a range outside its group", q)
			}
		}
	})
}
