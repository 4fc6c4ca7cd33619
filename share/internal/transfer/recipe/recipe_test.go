package recipe

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// makeVectorData returns the test data that protocols-recipes.md describes.
func makeVectorData(length int) []byte {
	data := make([]byte, length)
	x := uint32(1)
	for i := range data {
		x = x*1664525 + 1013904223
		data[i] = byte(x >> 24)
	}
	return data
}

func TestVectors(t *testing.T) {
	type recipeVector struct {
		Data    string `json:"data"`
		Length  int    `json:"length"`
		Lengths []int  `json:"chunk_lengths"`
		Recipe  string `json:"recipe"`
	}
	type frameVector struct {
		About string `json:"about"`
		Frame string `json:"frame"`
	}
	var v struct {
		Gear     map[byte]string `json:"gear"`
		Recipes  []recipeVector  `json:"recipes"`
		Requests []frameVector   `json:"requests"`
		Invalid  []frameVector   `json:"invalid_requests"`
	}
	v.Gear = map[byte]string{}
	for _, b := range []byte{0, 1, 255} {
		v.Gear[b] = hex.EncodeToString(binary.BigEndian.AppendUint64(nil, gearTable()[b]))
	}
	addRecipe := func(kind string, data []byte) {
		r := recipeVector{Data: kind, Length: len(data), Recipe: hex.EncodeToString(Encode(data))}
		for _, c := range cutIntoChunks(data) {
			r.Lengths = append(r.Lengths, c.length())
		}
		v.Recipes = append(v.Recipes, r)
	}
	for _, length := range []int{1, 2048, 10_000, 60_000} {
		addRecipe("generated", makeVectorData(length))
	}
	addRecipe("zeros", make([]byte, 40_000))
	addRequest := func(list *[]frameVector, about string, q wire.RecipeRequest) {
		q.ID = sharetest.NumberID(1)
		q.Size = 300_000
		frame := q.Append(nil, 7)
		if _, err := wire.DecodeRecipeRequest(wire.FrameType(frame[0]), frame[wire.HeaderLen:]); (err == nil) != (list == &v.Requests) {
			t.Errorf("decoding a request with %s: %v", about, err)
		}
		*list = append(*list, frameVector{about, hex.EncodeToString(frame)})
	}
	addRequest(&v.Requests, "the recipe of group 1 of 300,000 bytes, with tag 7", wire.RecipeRequest{Group: 1})
	addRequest(&v.Requests, "two ranges of group 0, to be passed on", wire.RecipeRequest{PassedOn: true, Ranges: []wire.Range{{Length: 10}, {Offset: 4096, Length: 2048}}})
	addRequest(&v.Invalid, "a group outside the content", wire.RecipeRequest{Group: 2})
	addRequest(&v.Invalid, "a range outside the last group", wire.RecipeRequest{Group: 1, Ranges: []wire.Range{{Offset: 37_856, Length: 1}}})
	addRequest(&v.Invalid, "an empty range", wire.RecipeRequest{Ranges: []wire.Range{{Offset: 5}}})
	addRequest(&v.Invalid, "ranges that overlap", wire.RecipeRequest{Ranges: []wire.Range{{Length: 10}, {Offset: 9, Length: 1}}})
	sharetest.Vectors(t, "recipes.json", v)
}

func TestInsertionChangesFewChunks(t *testing.T) {
	data := sharetest.Bytes(content.GroupSize, "text")
	before := cutIntoChunks(data)
	after := cutIntoChunks(slices.Insert(data, 100_000, []byte("one more line\n")...))
	if changed := slices.DeleteFunc(after, func(c chunk) bool { return slices.Contains(before, c) }); len(changed) > 2 || len(before) < 50 {
		t.Errorf("%d of %d chunks have changed, want at most 2 of at least 50", len(changed), len(before))
	}
}

func TestFullIndexHasChunksFromAllParts(t *testing.T) {
	data := sharetest.Bytes(8<<20, "disk")
	index := make(chunkIndex, 100)
	at := int64(0)
	for _, c := range cutIntoChunks(data) {
		index.add(c, at)
		at += int64(c.length())
	}
	var inQuarter [4]int
	for _, slot := range index {
		inQuarter[slot.at*4/at]++
	}
	if slices.Min(inQuarter[:]) < 10 {
		t.Errorf("the quarters of the file have %v entries, want about 25 each", inQuarter)
	}
}

func TestBudgetEndsSearchOnlyOnFastLine(t *testing.T) {
	for name, test := range map[string]struct {
		bytesPerGroup int64 // what the whole download receives while one group arrives
		unlimited     bool
	}{"slow": {0, true}, "fast": {1 << 50, false}} {
		var b Budget
		if !b.spend(startUnits) || b.spend(1) {
			t.Fatalf("%s: a new budget does not have exactly startUnits", name)
		}
		var received int64
		b.measureLine(func() bool { received += test.bytesPerGroup; return true }, func() int64 { return received })
		if got := b.spend(1000); got != test.unlimited {
			t.Errorf("%s: spend = %v, want %v", name, got, test.unlimited)
		}
	}
}

// FuzzRecipe checks that any recipe that is accepted leads to a valid request.
func FuzzRecipe(f *testing.F) {
	data := makeVectorData(content.GroupSize)
	alternating := Encode(nil)
	for at := 0; at < len(data); at += chunkMin {
		c := identifyChunk(data[at:at+chunkMin]) ^ chunk(at/chunkMin%2)
		alternating = binary.BigEndian.AppendUint64(alternating, uint64(c))
	}
	f.Add(alternating, uint32(len(data)-1))
	f.Add(Encode(data), uint32(len(data)-1))
	f.Add(Encode(data[5:9005]), uint32(8999))
	f.Add(bytes.Repeat([]byte{0xff}, 16), uint32(0))
	f.Fuzz(func(t *testing.T, encoded []byte, length uint32) {
		groupLen := int(length%content.GroupSize) + 1
		chunks, err := decode(encoded, groupLen)
		if err != nil {
			if !errors.Is(err, wire.ErrMalformed) {
				t.Fatalf("decode: %v, want ErrMalformed", err)
			}
			return
		}
		old := oldFile{SectionReader: io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), buf: make([]byte, content.GroupSize), recent: map[int64][]chunk{}}
		p := newPlan(0, chunks)
		old.matchAtShift(p, 0)
		old.matchInGroup(p, 0)
		old.isWorthAssembling(p, groupLen)
		frame := wire.RecipeRequest{Size: int64(groupLen), Ranges: p.missingRanges()}.Append(nil, 0)
		q, err := wire.DecodeRecipeRequest(wire.FrameType(frame[0]), frame[wire.HeaderLen:])
		requested := 0
		for _, r := range q.Ranges {
			requested += r.Length
		}
		if err != nil || requested != p.missing {
			t.Fatalf("the request has %d bytes and the error %v, want %d bytes", requested, err, p.missing)
		}
	})
}
