package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// ErrNoPeer is returned by Connect if no peer is running for the data directory.
var ErrNoPeer = errors.New("no daemon is running")

// AnswerTimeout is the usual time limit for Connect. A peer that accepts the connection but sends nothing is
// starting, stopping or stuck.
const AnswerTimeout = 5 * time.Second

// Client sends requests to the running peer of one data directory. Its methods are safe for concurrent use.
// Their errors are fault.ErrGone, a *fault.Error, or the context's error.
type Client struct {
	HTTP  *http.Client
	Own   bool // the process runs the peer itself; see Task.Own
	hello Hello
	kinds []Event // one value of each event type that an answer may contain, in addition to those in commonKinds
}

// Connect connects to a running peer by the function dial, which is as in http.Transport. It returns ErrNoPeer if no peer answers within
// timeout (0: unlimited). kinds has one value of each event type that an answer may contain. The types in
// commonKinds are always accepted, and can be left out.
func Connect(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), kinds []Event, timeout time.Duration) (*Client, error) {
	c := &Client{kinds: kinds, HTTP: &http.Client{Transport: &http.Transport{
		DialContext:        dial,
		DisableCompression: true,
		// Some commands send many requests at the same time.
		MaxIdleConnsPerHost: 256,
	}}}
	bounded, cancel := context.WithTimeout(ctx, cmp.Or(timeout, TimeoutMax))
	defer cancel()
	err := c.Fetch(bounded, PathID, &c.hello)
	switch {
	case err == nil:
		return c, nil
	case ctx.Err() != nil:
		return nil, JudgeDeadline(ctx, ctx.Err())
	case errors.As(err, new(*fault.Error)), errors.Is(err, fs.ErrPermission):
		return nil, err
	}
	return nil, fmt.Errorf("%w: %w", ErrNoPeer, err)
}

// Hello returns what the peer reported about itself when Connect was called.
func (c *Client) Hello() Hello { return c.hello }

func (c *Client) Close() { c.HTTP.CloseIdleConnections() }

// Fetch reads one JSON object.
func (c *Client) Fetch(ctx context.Context, path string, v any) error {
	body, err := c.Do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, LineMax))
	if err != nil {
		return GoneUnlessDone(ctx, err)
	}
	return json.Unmarshal(data, v)
}

// Do sends a request and returns the body of a successful response. It returns the error of any other
// response as a *fault.Error. If an older peer does not know a field that may be omitted, Do repeats the
// request without it.
func (c *Client) Do(ctx context.Context, method, path string, req any) (io.ReadCloser, error) {
	var payload []byte
	if req != nil {
		var err error
		payload, err = Encode(req)
		if err != nil {
			return nil, err
		}
	}
	for omitted := false; ; omitted = true {
		body, err := c.sendRequest(ctx, method, path, payload)
		refused, ok := errors.AsType[*fault.Error](err)
		if !ok {
			return body, err
		}
		unknown, ok := findUnknownFieldOrOp(refused)
		if !ok && omitted {
			return nil, refused.WithHint("%s", strings.TrimPrefix(refused.Hint+"\nthis command can do more with a newer daemon; "+restartHint(c.hello.PID), "\n"))
		}
		if !ok {
			return nil, err
		}
		payload, ok = omitOptionalField(req, payload, unknown)
		if !ok {
			return nil, c.olderPeerError(fmt.Sprintf("%q", unknown))
		}
	}
}

func (c *Client) sendRequest(ctx context.Context, method, path string, payload []byte) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://p2pshare"+path, bytes.NewReader(payload))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if c.Own {
		r.Header.Set(ownHeader, "1")
	}
	if token, ok := ctx.Value(directTokenKey{}).(string); ok {
		r.Header.Set(directHeader, token)
	}
	setTimeoutHeader(r)
	setWatchedHeader(r)
	r.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat)) // the server compares it with its own clock, see groups.clockOffsetFromClient
	answer, err := c.HTTP.Do(r)
	if err != nil {
		return nil, GoneUnlessDone(ctx, err)
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(io.LimitReader(answer.Body, LineMax))
	if err != nil {
		return nil, GoneUnlessDone(ctx, err)
	}
	e, _ := DecodeEvent(data) // nil if the body is not an event
	if failed, ok := e.(*fault.Error); ok {
		return nil, failed
	}
	return nil, c.unexpectedResponseError(answer)
}

// GoneUnlessDone returns the context's error if ctx has ended. Otherwise the connection broke, and it returns
// err as a fault.ErrGone.
func GoneUnlessDone(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return JudgeDeadline(ctx, ctx.Err())
	}
	return fmt.Errorf("%w: %w", fault.ErrGone, err)
}

// Run sends a request and reads events until the final one, of type T, which it returns. It calls on(e) for
// all other events. Raw data is written to out.
func Run[T Event](ctx context.Context, c *Client, method, path string, req any, on func(Event), out io.Writer) (final T, err error) {
	body, err := c.Do(ctx, method, path, req)
	if err != nil {
		return final, err
	}
	defer body.Close()
	return RunLines[T](ctx, c, NewLineReader(body), on, out)
}

// RunLines is like Run for a request that was already sent.
func RunLines[T Event](ctx context.Context, c *Client, lines *LineReader, on func(Event), out io.Writer) (final T, err error) {
	kinds := append([]Event{final}, c.kinds...)
	for {
		line, err := lines.Next(ctx)
		if err == io.EOF {
			err = GoneUnlessDone(ctx, io.ErrUnexpectedEOF)
		}
		if err != nil {
			return final, err
		}
		if lines.Take != nil && lines.Take(line) {
			continue
		}
		e, err := DecodeEvent(line, kinds...)
		if err != nil {
			return final, err
		}
		switch e := e.(type) {
		case nil:
		case T:
			return e, nil
		case *fault.Error:
			return final, e
		case *Data:
			if err := lines.copyData(ctx, out, e.Bytes); err != nil {
				return final, err
			}
		default:
			on(e)
		}
	}
}

// Call sends a request and returns the event that answers it.
func Call[T Event](ctx context.Context, c *Client, method, path string, req any) (T, error) {
	return Run[T](ctx, c, method, path, req, func(Event) {}, nil)
}

// List sends a GET request and returns the lines of the listing.
func List[T any](ctx context.Context, c *Client, path string) iter.Seq2[T, error] {
	return ListOf[T](ctx, c, http.MethodGet, path, nil)
}

// ListOf sends a request and returns the lines of the answer.
func ListOf[T any](ctx context.Context, c *Client, method, path string, req any) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		body, err := c.Do(ctx, method, path, req)
		if err != nil {
			yield(zero, err)
			return
		}
		defer body.Close()
		ListLines[T](ctx, NewLineReader(body))(yield)
	}
}

// ListLines is like ListOf for a request that was already sent.
func ListLines[T any](ctx context.Context, lines *LineReader) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for {
			line, err := lines.Next(ctx)
			if err == io.EOF {
				return
			}
			var v T
			if err == nil {
				v, err = decodeListLine[T](line)
			}
			if !yield(v, err) || err != nil {
				return
			}
		}
	}
}

// decodeListLine decodes a line of a listing. If the line is an error event, which ends the listing, it returns
// that error.
func decodeListLine[T any](line []byte) (v T, err error) {
	if bytes.HasPrefix(line, []byte(`{"event":"error"`)) {
		e, err := DecodeEvent(line)
		if err == nil {
			err = e.(*fault.Error)
		}
		return v, err
	}
	if err := json.Unmarshal(line, &v); err != nil {
		return v, fmt.Errorf("read answer of the running p2pshare: %w", err)
	}
	return v, nil
}

// PathID is the path of the operation that Connect calls to see whether a peer is running.
const PathID = "/api/v1/id"

// Hello is the answer of GET /id.
type Hello struct {
	PeerID peer.ID  `json:"peer_id"`
	Addrs  []string `json:"addrs"` // complete addresses for other peers: multiaddrs that end in /p2p/PEERID
	PID    int      `json:"pid"`   // process ID
	// home: this peer is offline; network: it can download, and stops when the command that started it ends;
	// serving: it also shares files
	Service Service `json:"service"`
	Version string  `json:"version"`
	// true: a command has started this peer for itself, and it stops when no command needs it any more
	Temporary bool `json:"temporary,omitempty"`
	// true: the peer runs only for commands such as send or sync, so other peers can't download its shares
	SharesPaused bool   `json:"shares_paused,omitempty"`
	Activity     string `json:"activity,omitempty"` // for a temporary peer: what it works on, for example "sending photo.jpg"

	PassesOn  bool      `json:"passes_on,omitempty"` // true: it serves a download of get --serve, even if the shares are paused
	Bootstrap bool      `json:"bootstrap,omitempty"` // true: it is a bootstrap peer
	Started   time.Time `json:"started,omitzero"`    // time at which the peer started; a restart changes it
}

// ServesShares reports whether other peers can download the shares.
func (h Hello) ServesShares() bool { return h.Service >= ServiceServing && !h.SharesPaused }

// Service is what a running peer can do for other commands with the same data directory. Each value includes
// the abilities of those before it.
type Service int

const (
	ServiceHome    Service = iota // has the identity and the catalog, but is offline
	ServiceNetwork                // also finds and downloads files; ends with the command that started it
	ServiceServing                // also sends, syncs and serves shares, until the user stops it
)

var ServiceWords = []string{"home", "network", "serving"}

func (s Service) String() string { return ServiceWords[s] }

// MarshalText returns one of the words home, network, serving.
func (s Service) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (s *Service) UnmarshalText(text []byte) error {
	i := slices.Index(ServiceWords, string(text))
	if i < 0 {
		return fmt.Errorf("unknown service %q", text)
	}
	*s = Service(i)
	return nil
}

// After an upgrade the daemon runs the old program until it is restarted. It refuses a request with a field
// that it does not know, because the field may be a restriction. New commands work with an older daemon as
// far as possible, by these rules:
//
//   - a new field of a request is left out if it has its zero value;
//   - a field that only improves the answer has the tag `older:"omit"`, and the request is
//     sent again without it;
//   - every other refusal of a field, route or operation becomes the error of olderPeerError.

// ErrNotOffered is returned if the running peer is of an earlier version that does not support the request.
var ErrNotOffered = errors.New("the running p2pshare does not support this request")

type notOffered struct{ told *fault.Error }

func (n notOffered) Error() string        { return n.told.Error() }
func (n notOffered) Is(target error) bool { return target == ErrNotOffered }
func (n notOffered) Unwrap() error        { return n.told }

func (c *Client) olderPeerError(what string) error {
	version := ""
	if c.hello.Version != "" {
		version = " (version " + fault.OneLine(c.hello.Version) + ")"
	}
	return notOffered{fault.Errorf(fault.Failed, "the running daemon is older%s and does not support %s", version, what).
		WithHint("%s", restartHint(c.hello.PID))}
}

// refusals are the beginnings of the messages with which a peer refuses an unknown field or operation. The
// unknown name follows in quotes. All versions use these texts.
var refusals = []string{`the body is not as expected: json: unknown field "`, `unknown op "`}

// findUnknownFieldOrOp returns the name of the field or operation that a peer has refused as unknown. ok is false if the peer has
// refused the request for another reason.
func findUnknownFieldOrOp(refused *fault.Error) (name string, ok bool) {
	for _, start := range refusals {
		if rest, ok := strings.CutPrefix(refused.Message, start); ok {
			return strings.TrimSuffix(rest, `"`), true
		}
	}
	return "", false
}

// omitOptionalField removes a field from the JSON body of a request. ok is false if the field of req lacks the tag
// older:"omit", or is not in the body.
func omitOptionalField(req any, body []byte, field string) (shorter []byte, ok bool) {
	typ := reflect.TypeOf(req)
	if typ == nil || typ.Kind() != reflect.Struct {
		return nil, false
	}
	for _, f := range reflect.VisibleFields(typ) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name != field || f.Tag.Get("older") != "omit" {
			continue
		}
		var fields map[string]json.RawMessage
		if json.Unmarshal(body, &fields) != nil || fields[field] == nil {
			return nil, false
		}
		delete(fields, field)
		shorter, err := Encode(fields)
		return shorter, err == nil
	}
	return nil, false
}

// unexpectedResponseError returns the error for an unexpected response. Such a response usually comes from a peer that
// runs another version of p2pshare.
func (c *Client) unexpectedResponseError(answer *http.Response) error {
	if answer.StatusCode == http.StatusNotFound || answer.StatusCode == http.StatusMethodNotAllowed {
		return c.olderPeerError("this command")
	}
	return fault.Errorf(fault.Failed, "the running p2pshare answered %q", answer.Status).
		WithHint("it may be of another version: %s", restartHint(c.hello.PID))
}

func restartHint(pid int) string {
	groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)) // exists on Linux only
	switch group := string(groups); {
	case !strings.Contains(group, "/p2pshare.service"):
		return fmt.Sprintf("restart the daemon: end process %d, and start p2pshare daemon again", pid)
	case strings.Contains(group, "/user@"):
		return "restart the daemon: systemctl --user restart p2pshare"
	}
	return "restart the daemon: sudo systemctl restart p2pshare"
}
