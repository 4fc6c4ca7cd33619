package e2e

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const (
	filmSeconds   = 60
	filmPerSecond = 4
	filmWidth     = 640
	filmHeight    = 360
)

// drawFilm draws one picture per second: noise, which makes the file large, around a square whose color
// encodes the second. The browser encodes the pictures as WebP, which contains a VP8 key frame.
const drawFilm = `(async () => {
	const canvas = new OffscreenCanvas(%d, %d)
	const paint = canvas.getContext('2d', { alpha: false })
	const pictures = []
	for (let second = 0; second < %d; second++) {
		const noise = paint.createImageData(canvas.width, canvas.height)
		for (let i = 0; i < noise.data.length; i += 65536) crypto.getRandomValues(noise.data.subarray(i, i + 65536))
		for (let i = 3; i < noise.data.length; i += 4) noise.data[i] = 255
		paint.putImageData(noise, 0, 0)
		paint.fillStyle = 'rgb(' + [second >> 4, second >> 2 & 3, second & 3].map(level => level * 85) + ')'
		paint.fillRect(canvas.width / 2 - 80, canvas.height / 2 - 80, 160, 160)
		const bytes = new Uint8Array(await (await canvas.convertToBlob({ type: 'image/webp', quality: 0.7 })).arrayBuffer())
		pictures.push(bytes.toBase64 ? bytes.toBase64() : btoa(Array.from(bytes, b => String.fromCharCode(b)).join('')))
	}
	return pictures
})()`

// makeFilm lets the browser draw a film, and writes it to a file.
func makeFilm(t *testing.T, b *lab.Chromium, path string, seconds int) (size int64) {
	t.Helper()
	var pictures []string
	if err := b.Eval(fmt.Sprintf(drawFilm, filmWidth, filmHeight, seconds), &pictures); err != nil {
		t.Fatal(err)
	}
	var frames [][]byte
	for _, p := range pictures {
		image, err := base64.StdEncoding.DecodeString(p)
		if err != nil {
			t.Fatal(err)
		}
		frame, err := vp8(image)
		if err != nil {
			t.Fatal(err)
		}
		for range filmPerSecond {
			frames = append(frames, frame)
		}
	}
	film := webm(filmWidth, filmHeight, filmPerSecond, frames)
	if err := os.WriteFile(path, film, 0o644); err != nil {
		t.Fatal(err)
	}
	return int64(len(film))
}

// readShownSecond reads the second from the picture in the middle of the window.
func readShownSecond(b *lab.Chromium) int {
	b.T.Helper()
	picture, err := png.Decode(bytes.NewReader(b.Screenshot()))
	if err != nil {
		b.T.Fatal(err)
	}
	middle := picture.Bounds().Max.Div(2)
	second := 0
	red, green, blue, _ := picture.At(middle.X, middle.Y-30).RGBA() // there may be a button exactly in the middle
	for _, level := range []uint32{red, green, blue} {
		second = second<<2 | int((level>>8+42)/85)
	}
	return second
}

// Chromium must play a film through the gateway that has not been downloaded yet, and seek in it. The only
// provider needs half a minute for the whole file, so the requested parts must be fetched first.
func TestFilmIsStreamed(t *testing.T) {
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here, ann := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	film := filepath.Join(ann.Dir, "film.webm")
	size := makeFilm(t, b, film, filmSeconds)
	ann.Serve(t, "daemon", "--alias", "ann", "--max-up", fmt.Sprint(size/30))
	ann.Must(t, "add", film)
	here.Serve(t, "daemon", "--folder", here.Dir)
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	b.Run(`location.hash = 'lan'`)
	openShares(b, "ann", 1)
	b.Enter(".fv-open")
	b.Await("the film's length", `document.querySelector('video')?.duration === `+fmt.Sprint(filmSeconds))
	b.Run(`document.querySelector('video').play()`)
	b.Await("the film to play", `document.querySelector('video').currentTime > 0.5`)
	const there = 50
	began := time.Now()
	// In slow motion, the film does not end while the test stalls.
	b.Run(fmt.Sprintf(`void Object.assign(document.querySelector('video'), { playbackRate: 0.1, currentTime: %d })`, there))
	b.Await("what is there", fmt.Sprintf(`!document.querySelector('video').seeking && document.querySelector('video').readyState >= 2 && document.querySelector('video').currentTime >= %d`, there))
	took := time.Since(began)
	b.Await("it to go on there", fmt.Sprintf(`document.querySelector('video').currentTime > %d`, there))
	b.Run(`document.querySelector('video').pause()`)
	fetched := here.RunPlain(t, "status").Events[0].Number("cache")
	at := b.Text(`String(Math.floor(document.querySelector('video').currentTime))`)
	if shown := readShownSecond(b); fmt.Sprint(shown) != at {
		t.Errorf("at %s s it shows second %d", at, shown)
	}
	t.Logf("%.1f MiB, %.1f MiB of it fetched; the part at %d s was there after %s", float64(size)/lab.MiB, float64(fetched)/lab.MiB, there, took)
	if fetched > size/2 {
		t.Errorf("%d of %d bytes were fetched to play %s s and seek", fetched, size, at)
	}
	if took > 20*time.Second { // everything before that part takes 25 s
		t.Errorf("the part that was asked for came after %s", took)
	}
	checkPlaysFromLink(b, ann, film)
	b.CheckNoProblems()
}

// checkPlaysFromLink plays a film on a phone that has only a browser link, and seeks in it.
func checkPlaysFromLink(b *lab.Chromium, host *lab.Peer, film string) {
	b.T.Helper()
	serving := host.Start(b.T, "serve-link", film, "--address", "127.0.0.1")
	defer serving.End(b.T, os.Interrupt)
	b.Must("Page.bringToFront", nil, nil) // tabs in the background load no film
	setScreen(b, 360, 740, true, "light")
	b.Open(serving.Await(b.T, "the link", func(e lab.Event) bool { return e.Text("event") == "serving" }).Text("url"))
	b.Await("the film's page", `document.querySelector('a.open')?.textContent === 'Open it here'`)
	b.Run(`document.querySelector('a.open').click()`)
	b.Await("the film's length", `document.querySelector('video')?.duration === `+fmt.Sprint(filmSeconds))
	b.Run(`document.querySelector('video').currentTime = 40`)
	b.Await("what is there", `!document.querySelector('video').seeking && document.querySelector('video').readyState >= 2`)
	b.Open("about:blank") // the end of the link would cut the film's download
	b.Await("the empty page", `location.href === 'about:blank'`)
}
