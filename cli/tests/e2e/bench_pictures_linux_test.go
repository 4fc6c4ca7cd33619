package e2e

import (
	"bytes"
	"fmt"
	pixels "image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// BenchmarkFirstScreen measures how long a window of 1280 × 720 takes to fill with thumbnails of 300 photos of 5 MB,
// when none is cached. It counts all bytes on loopback, so run it in a network namespace of its own. A neighbor's
// thumbnails count twice: between the peers, and to the browser.
func BenchmarkFirstScreen(b *testing.B) {
	holiday := writeCameraPhotos(b, 300)
	b.Run("guest", func(b *testing.B) {
		browser := lab.StartChromium(b)
		link := serveToGuests(b, lab.NewPeer(b, "--no-lan"), holiday)
		measureFirstScreen(b, browser, func() { browser.Open(link) })
	})
	b.Run("neighbor", func(b *testing.B) {
		flags, _ := lab.LANFlags(b)
		browser := lab.StartChromium(b)
		ann := lab.NewPeer(b, flags...)
		bob := lab.NewPeer(b, flags...)
		ann.Serve(b, "daemon", "--alias", "ann")
		ann.Must(b, "add", holiday)
		bob.Serve(b, "daemon")
		openWeb(b, browser, bob)
		openPlace(browser, "people")
		openShares(browser, "ann", 1)
		browser.TabTo(".fv-open")
		measureFirstScreen(b, browser, func() { browser.Press("Enter") })
	})
}

func measureFirstScreen(b *testing.B, browser *lab.Chromium, open func()) {
	if b.N > 1 {
		b.Skip("only the first look is cold: use -benchtime 1x")
	}
	setScreen(browser, 1280, 720, false, "light")
	before := readLoopbackBytes(b)
	start := time.Now()
	open()
	browser.Await("the first screen", gridIsFilled)
	b.ReportMetric(time.Since(start).Seconds(), "s")
	b.ReportMetric((readLoopbackBytes(b)-before)/1e6, "MB")
	b.ReportMetric(float64(browser.CountRequests("format=thumbnail")), "thumbnails")
	b.ReportMetric(0, "ns/op")
}

func readLoopbackBytes(b *testing.B) (n float64) {
	table, err := os.ReadFile("/proc/net/dev")
	lab.NoError(b, err)
	_, row, _ := strings.Cut(string(table), " lo:")
	_, err = fmt.Sscan(row, &n)
	lab.NoError(b, err)
	return n
}

// writeCameraPhotos creates a folder of grainy photos with 12 megapixels and no embedded preview. They differ only after
// the end of the picture, which gives each its own ID.
func writeCameraPhotos(b *testing.B, count int) string {
	picture := pixels.NewYCbCr(pixels.Rect(0, 0, 4000, 3000), pixels.YCbCrSubsampleRatio420)
	for i := range picture.Y {
		x, y := i%4000/50, i/4000/50
		picture.Y[i] = uint8(60 + x*y%97 + rand.IntN(32))
	}
	var photo bytes.Buffer
	for quality := 88; photo.Len() < 5e6 && quality <= 100; quality++ {
		photo.Reset()
		lab.NoError(b, jpeg.Encode(&photo, picture, &jpeg.Options{Quality: quality}))
	}
	b.Logf("each photo has %d bytes", photo.Len())
	dir := filepath.Join(b.TempDir(), "Holiday")
	lab.NoError(b, os.Mkdir(dir, 0o755))
	for n := range count {
		lab.NoError(b, os.WriteFile(filepath.Join(dir, holidayPhoto(n)), fmt.Append(photo.Bytes(), n), 0o644))
	}
	return dir
}
