package synced

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// textStream is a stream that reads and writes a buffer.
type textStream struct {
	network.Stream
	text *bytes.Buffer
}

func (s textStream) Read(b []byte) (int, error)       { return s.text.Read(b) }
func (s textStream) Write(b []byte) (int, error)      { return s.text.Write(b) }
func (s textStream) SetReadDeadline(time.Time) error  { return nil }
func (s textStream) SetWriteDeadline(time.Time) error { return nil }

func openText(text string) (*messages.Conn, *bytes.Buffer) {
	b := bytes.NewBufferString(text)
	c := messages.NewConn(textStream{text: b})
	c.Admitted = true
	return c, b
}

const validAnswer = `{"known":["a1.2"]}
{"path":"dir/a","version":{"stamp":"a1.2","size":3,"mode":420,"time":1,"by":"ann"}}
{"end":{}}
`

func TestInvalidMessagesAreRefused(t *testing.T) {
	for _, change := range [][2]string{
		{"dir/a", "../a"}, {"dir/a", "/etc/passwd"}, {"dir/a", "dir//a"}, {"dir/a", ".P2PSHARE-OLD/.sync"}, {"dir/a", "cafe\u0301"}, {"dir/a", ""},
		{`"stamp":"a1.2"`, `"stamp":"a1.3"`}, {`"stamp":"a1.2",`, ""}, {`["a1.2"]`, `["a1.18446744073709551615"]`},
		{`"size":3`, `"size":-1`}, {`"mode":420`, `"mode":8388608`}, {`"time":1`, `"time":-1`}, {`"known":["a1.2"]`, `"known":["a1.2"],"forgot":["b.1"]`}, {"dir/a", strings.Repeat("d/", 2020) + "a"}, {"ann", strings.Repeat("n", 65)},
		{`{"end":{}}`, `{"end":{"error":"new reason"}}`}, {"{\"end\":{}}\n", ""},
	} {
		c, _ := openText(strings.Replace(validAnswer, change[0], change[1], 1))
		if m, err := c.ReadMessage(1); err == nil {
			t.Errorf("with %s instead of %s: got %+v, want an error", change[1], change[0], m)
		}
	}
	for _, tt := range []struct {
		admitted bool
		versions int
		valid    bool
	}{{true, 1, true}, {true, 0, false}, {false, 1, false}} {
		c, _ := openText(validAnswer)
		c.Admitted = tt.admitted
		if _, err := c.ReadMessage(tt.versions); (err == nil) != tt.valid {
			t.Errorf("%+v: ReadMessage = %v", tt, err)
		}
	}
}

func TestStampsAreSentOnce(t *testing.T) {
	c, text := openText("")
	known := index.Known{}
	for run := range uint64(2500) {
		known[run] = 1
	}
	for i, bytesMax := range []int{30_000, 50} {
		known[7]++
		err := c.WriteMessage(messages.Summary{}, members.Set{}, index.News{Known: known})
		if size := text.Len(); err != nil || size > bytesMax {
			t.Errorf("message %d has %d bytes (%v), want at most %d", i, size, err, bytesMax)
		}
		if m, err := c.ReadMessage(0); err != nil || !maps.Equal(m.IndexNews.Known, known) {
			t.Errorf("message %d has %d runs (%v), want all", i, len(m.IndexNews.Known), err)
		}
	}
}

// Each part comes on a new stream, and every second stream breaks in the middle of its answer.
func TestLongAnswerResumesOnANewStream(t *testing.T) {
	sender := index.New(1)
	x := index.New(2)
	begun := new(state.BegunNews)
	const files = 3 * messages.PartVersions
	for i := range files {
		sender.Enter(names.Path(fmt.Sprint(i)), index.Version{ID: content.ID{1}})
	}
	received := 0
	for stream := 0; x.Len() == 0 && stream < 10; stream++ {
		c, text := openText("")
		c.WriteMessage(messages.Summary{Op: messages.OpPull, Got: begun.Got}, members.Set{}, index.News{})
		request, err := c.ReadMessage(0)
		if err != nil {
			t.Fatal(err)
		}
		c.WriteMessage(messages.Summary{}, members.Set{}, sender.NewsPartFor(x.Known, x.Digest, request.Got, messages.PartVersions))
		if stream%2 == 1 {
			text.Truncate(text.Len() / 2)
		}
		answer, err := c.ReadMessage(messages.VersionsMax)
		if err != nil {
			continue
		}
		received += answer.IndexNews.Versions.Len()
		if news, err := begun.AddPart(x.Known, answer.IndexNews); err != nil {
			t.Fatal(err)
		} else if !news.More {
			x.Learn(news)
		}
	}
	if x.Digest != sender.Digest || received != files {
		t.Errorf("the index has %d versions after %d have arrived, want %d", x.Len(), received, files)
	}
}

func TestPartWithoutProgressIsRefused(t *testing.T) {
	begun := new(state.BegunNews)
	part := strings.Replace(validAnswer, `"end":{}`, `"end":{"more":true}`, 1)
	for _, want := range []error{nil, messages.ErrMalformed} {
		c, _ := openText(part)
		answer, _ := c.ReadMessage(1)
		if _, err := begun.AddPart(nil, answer.IndexNews); err != want {
			t.Errorf("addPart = %v, want %v", err, want)
		}
	}
}

// TestExampleOfTheManual reads the lines that the page of the protocol shows.
func TestExampleOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../cli/manual/protocols-sync.md")
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, line := range regexp.MustCompile(`(?m)^← (\{.*\})`).FindAllSubmatch(page, -1) {
		text += string(line[1]) + "\n"
	}
	c, _ := openText(text)
	x := index.New(1)
	for err == nil {
		var m messages.Message
		m, err = c.ReadMessage(10)
		if err == nil {
			x.Learn(m.IndexNews)
		}
	}
	if digest := regexp.MustCompile(`"digest":"(\d+)"`).FindAllSubmatch(page, -1); err != io.EOF || x.Len() != 3 || string(digest[len(digest)-1][1]) != strconv.FormatUint(x.Digest, 10) {
		t.Errorf("the answers end with %v, and give %d versions with the digest %d; want 3, and the digest of the last request", err, x.Len(), x.Digest)
	}
}

// FuzzReadMessage checks that whatever is accepted can be merged, and passed on to the next device.
func FuzzReadMessage(f *testing.F) {
	f.Add(validAnswer)
	f.Add(`{"known":["1.9"],"forgot":["1.3"]}` + "\n" + `{"path":"a/b/c","version":{"stamp":"1.9","id":"` + index.Dir.String() + `","time":5}}` + "\n" + `{"end":{"complete":true}}` + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		c, _ := openText(text)
		m, err := c.ReadMessage(100)
		if err != nil {
			return
		}
		x := index.New(0xa1)
		x.Edit("a", index.Version{ID: content.Root([]byte("a file"))})
		x.Learn(m.IndexNews)
		next, _ := openText("")
		if err = next.WriteMessage(messages.Summary{}, members.Set{}, x.NewsFor(index.Known{}, 0)); err == nil {
			_, err = next.ReadMessage(1 << 20)
		}
		if err != nil {
			t.Errorf("the next device refuses what this one has accepted: %v", err)
		}
	})
}
