package thumbnail

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"
	"testing/iotest"
	"time"
)

// The pictures of these tests have a red, a green, a blue and a white quarter, in reading order. Those in testdata have
// 2001 × 83 pixels unless they are called small, and were written by cjpeg and cwebp.
var quarters = color.Palette{color.RGBA{R: 255, A: 255}, color.RGBA{G: 255, A: 255}, color.RGBA{B: 255, A: 255}, color.White}

func paintQuarters(width, height int) *image.Paletted {
	p := image.NewPaletted(image.Rect(0, 0, width, height), slices.Clone(quarters))
	for i := range p.Pix {
		p.Pix[i] = uint8(i%width*2/width + i/width*2/height*2)
	}
	return p
}

func encodeAs(format string, p image.Image) []byte {
	var b bytes.Buffer
	switch format {
	case "png":
		png.Encode(&b, p)
	case "gif":
		gif.Encode(&b, p, nil)
	default:
		jpeg.Encode(&b, p, &jpeg.Options{Quality: 92})
	}
	return b.Bytes()
}

func readSample(t testing.TB, name string) []byte {
	file, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func renderBytes(file []byte) ([]byte, error) {
	return renderThumbnail(context.Background(), bytes.NewReader(file), int64(len(file)))
}

// describeThumbnail returns the width of a file's thumbnail and the colors of its corners.
func describeThumbnail(file []byte) string {
	small, err := renderBytes(file)
	if err != nil {
		return err.Error()
	}
	p, err := jpeg.Decode(bytes.NewReader(small))
	if err != nil || small[3] != markerQuantization || bytes.Contains(small, []byte("secret")) {
		return fmt.Sprint("not a JPEG file without metadata: ", err)
	}
	text := fmt.Sprint(p.Bounds().Dx(), " ")
	for i := range 4 {
		text += string("RGBW"[quarters.Index(p.At(i%2*(p.Bounds().Dx()-1), i/2*(p.Bounds().Dy()-1)))])
	}
	return text
}

func makeSegment(marker byte, body string) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{0xff, marker}, uint16(2+len(body))), body...)
}

func makeChunk(kind, body string) []byte {
	chunk := append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), kind+body...)
	return binary.BigEndian.AppendUint32(chunk, crc32.ChecksumIEEE(chunk[4:]))
}

// claimSize changes the size in the header of a JPEG file.
func claimSize(file []byte, marker byte, width, height uint32) []byte {
	binary.BigEndian.PutUint32(file[bytes.Index(file, []byte{0xff, marker})+5:], height<<16|width)
	return file
}

// makeJPEGWithRestarts joins the scans of two strips, each of which is one row of 128 units.
func makeJPEGWithRestarts() []byte {
	const scanHeaderLen = 14
	p := paintQuarters(2048, 32)
	scan := []byte{0xff, markerScan}
	top := encodeAs("jpeg", p.SubImage(image.Rect(0, 0, 2048, 16)))
	bottom := encodeAs("jpeg", p.SubImage(image.Rect(0, 16, 2048, 32)))
	return claimSize(slices.Concat(top[:2], makeSegment(markerInterval, "\x00\x80"), top[2:len(top)-2], []byte{0xff, markerRestart},
		bottom[bytes.Index(bottom, scan)+scanHeaderLen:]), markerBaseline, 2048, 32)
}

func TestEachFormatGetsAThumbnail(t *testing.T) {
	transparent := paintQuarters(800, 60)
	transparent.Palette[3] = color.NRGBA{R: 255}
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"small JPEG":                        {encodeAs("jpeg", paintQuarters(600, 90)), "400 RGBW"},
		"large JPEG":                        {encodeAs("jpeg", paintQuarters(4001, 99)), "400 RGBW"},
		"restarts":                          {makeJPEGWithRestarts(), "256 RGBW"},
		"progressive JPEG":                  {readSample(t, "progressive.jpg"), "251 RGBW"},
		"small, progressive, with restarts": {readSample(t, "small-restarts.jpg"), "75 RGBW"},
		"JPEG in 4:2:2":                     {readSample(t, "422.jpg"), "251 RGBW"},
		"transparent PNG":                   {encodeAs("png", transparent), "400 RGBW"},
		"tiny GIF":                          {encodeAs("gif", paintQuarters(32, 32)), "32 RGBW"},
		"WebP":                              {readSample(t, "lossy.webp"), "400 RGBW"},
	} {
		if got := describeThumbnail(c.file); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestWhiteOfLossyWebPStaysWhite(t *testing.T) {
	p, _, err := decodeWebP(t.Context(), readSample(t, "lossy.webp"))
	if err != nil {
		t.Fatal(err)
	}
	if r, g, b, _ := p.At(1900, 70).RGBA(); min(r, g, b)>>8 < 250 {
		t.Errorf("white has become %d, %d, %d", r>>8, g>>8, b>>8)
	}
}

func TestThumbnailsAreUprightAndHaveNoMetadata(t *testing.T) {
	asJPEG := encodeAs("jpeg", paintQuarters(64, 32))
	asPNG := encodeAs("png", paintQuarters(64, 32))
	for i, want := range []string{"64 RGBW", "64 GRWB", "64 WBGR", "64 BWRG", "32 RBGW", "32 BRWG", "32 WGBR", "32 GWRB"} {
		for _, layout := range []string{
			"MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00%c\x00\x00secret",
			"II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00%c\x00\x00\x00secret",
		} {
			exif := fmt.Sprintf(layout, i+1)
			for _, file := range [][]byte{
				slices.Concat(asJPEG[:2], makeSegment(markerExif, exifPrefix+exif), asJPEG[2:]),
				slices.Concat(asPNG[:33], makeChunk("eXIf", exif), asPNG[33:]),
			} {
				if got := describeThumbnail(file); got != want {
					t.Errorf("orientation %d in %q: %s, want %s", i+1, file[:4], got, want)
				}
			}
		}
	}
}

// paintNoise returns a gradient whose blocks need many coefficients, like those of a photo.
func paintNoise(width, height, strength int) *image.Gray {
	p := image.NewGray(image.Rect(0, 0, width, height))
	random := rand.New(rand.NewPCG(1, 2))
	for i := range p.Pix {
		p.Pix[i] = uint8(i%width/30 + random.IntN(strength))
	}
	return p
}

func TestMeansOfBlocksAgreeWithThePixels(t *testing.T) {
	for _, strength := range []int{8, 150} {
		original := paintNoise(blockSide*SideMax, 32, strength)
		means, _, err := decodeJPEG(t.Context(), encodeAs("jpeg", original))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(shrinkPicture(means).Pix, shrinkPicture(original).Pix, func(a, b uint8) bool { return max(a, b)-min(a, b) <= 2 }) {
			t.Errorf("the means differ with noise of strength %d", strength)
		}
	}
}

func TestBadPicturesNeedLittleMemory(t *testing.T) {
	photo := readSample(t, "422.jpg")
	small := claimSize(readSample(t, "progressive.jpg"), markerProgressive, 1999, 1999)
	lastScan := small[bytes.LastIndex(small, []byte{0xff, markerScan}) : len(small)-2]
	for name, file := range map[string][]byte{
		"empty":      nil,
		"unknown":    []byte("<svg onload='alert(1)'/>"),
		"cut JPEG":   photo[:len(photo)/2],
		"huge JPEG":  claimSize(slices.Clone(photo), markerBaseline, 65535, 65535),
		"many scans": slices.Concat(small[:len(small)-2], bytes.Repeat(lastScan, 500), small[len(small)-2:]),
		"huge GIF":   []byte("GIF89a\xff\xff\xff\xff\x80\x00\x00rgbrgb,\x00\x00\x00\x00\xff\xff\xff\xff\x00\x02"),
		"huge WebP":  []byte("RIFF\x14\x00\x00\x00WEBPVP8L\x08\x00\x00\x00\x2f\xff\xff\xff\x0f\x88\x88\x08"),
		"huge PNG": slices.Concat([]byte("\x89PNG\r\n\x1a\n"), makeChunk("IHDR", "\x00\x00\x40\x00\x00\x00\x40\x00\x08\x06\x00\x00\x00"),
			makeChunk("IDAT", "\x78\x9c")),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := renderBytes(file)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrNone) || used > 4<<20 {
			t.Errorf("%s: %v, with %d bytes of memory", name, err, used)
		}
	}
}

// FuzzRender has seeds with random damage, mostly in the headers.
func FuzzRender(f *testing.F) {
	random := rand.New(rand.NewPCG(6, 3))
	for _, sample := range [][]byte{readSample(f, "progressive.jpg"), readSample(f, "422.jpg"), makeJPEGWithRestarts()} {
		for range 300 {
			file := slices.Clone(sample)
			for _, within := range []int{250, 700, len(file)}[random.IntN(3):] {
				file[random.IntN(within)] = byte(random.Uint32() >> (24 + random.IntN(8)))
			}
			f.Add(file)
		}
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if small, err := renderBytes(file); (err != nil && !errors.Is(err, ErrNone)) || len(small) > SizeMax {
			t.Errorf("%d bytes, %v", len(small), err)
		}
	})
}

func TestMakerLimitsItsWorkAndItsCache(t *testing.T) {
	m := NewMaker()
	budget := NewBudget()
	file := readSample(t, "422.jpg")
	makeFor := func(key string) error {
		_, err := m.Make(t.Context(), File{bytes.NewReader(file), int64(len(file)), key}, budget)
		return err
	}
	m.Make(t.Context(), File{iotest.ErrReader(os.ErrClosed), 100, "first"}, budget)
	if err := makeFor("first"); err != nil {
		t.Errorf("after an error of the disk: %v", err)
	}
	for range 10 {
		budget.chargeSince(time.Now().Add(-time.Minute))
	}
	if cached, fresh := makeFor("first"), makeFor("second"); cached != nil || fresh == nil {
		t.Errorf("without budget: %v for a cached thumbnail, and %v for a new one", cached, fresh)
	}
	large := make([]byte, 1<<20)
	for key := range 100 {
		m.remember(key, large)
	}
	if n := len(m.cache); n < 31 || n > 32 {
		t.Errorf("the cache has %d entries of 1 MiB", n)
	}
}

func BenchmarkPhoto(b *testing.B) {
	file := encodeAs("jpeg", paintNoise(4000, 3000, 40))
	b.SetBytes(int64(len(file)))
	for b.Loop() {
		if _, err := renderBytes(file); err != nil {
			b.Fatal(err)
		}
	}
}
