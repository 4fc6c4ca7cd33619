package api

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestWantsObject checks that only clients that prefer one object get it. Headers that clients sent before
// there was a choice still lead to lines.
func TestWantsObject(t *testing.T) {
	for accept, want := range map[string]bool{
		"": false, "*/*": false, "application/x-ndjson": false, "application/*": false, "text/html": false, "nonsense;;": false,
		"application/json, text/plain, */*":                    false, // the default of axios
		"application/json":                                     true,
		"application/json; charset=utf-8":                      true,
		"text/html, application/json":                          true,
		"application/json, */*;q=0.5":                          true,
		"application/json;q=0.5, application/x-ndjson":         false,
		"application/json, application/x-ndjson;q=0.1, */*":    true,
		"application/json;q=0":                                 false,
		"application/x-ndjson, application/json, */*; q=0.001": false,
	} {
		r := httptest.NewRequest("GET", "/shares", nil)
		if accept != "" {
			r.Header.Set("Accept", accept)
		}
		if got := WantsObject(r); got != want {
			t.Errorf("Accept: %s = %v, want %v", accept, got, want)
		}
	}
}

// TestLinesBecomeOneObject writes answers of all forms to a gatherer.
func TestLinesBecomeOneObject(t *testing.T) {
	const failed = `{"event":"error","code":6,"reason":"integrity","message":"m"}`
	long := strings.Repeat("x", objectBuffer)
	for _, c := range []struct {
		name   string
		object Object
		lines  []string
		status int // 0: the response is aborted
		want   string
	}{
		{"an event", Object{}, []string{`{"event":"limits","max_up":1}`}, 200, `{"event":"limits","max_up":1}`},
		{"a line that is no event", Object{}, []string{`{"group":"office"}`}, 200, `{"group":"office"}`},
		{"what is told on the way", Object{}, []string{`{"event":"progress","done":1}`, `{"event":"warning","message":"a \"b\""}`, `{"event":"note","message":"c"}`, `{"event":"added"}`}, 200,
			`{"event":"added","notes":["c"],"warnings":["a \"b\""]}`},
		{"an error", Object{}, []string{`{"event":"progress","done":1}`, failed}, 502, failed},
		{"an empty list", Object{List: "shares"}, nil, 200, `{"shares":[]}`},
		{"a list", Object{List: "shares"}, []string{`{"name":"a"}`, `{"name":"b"}`}, 200, `{"shares":[{"name":"a"},{"name":"b"}]}`},
		{"a list of events, and their sum", Object{List: "verified", Of: "verified"}, []string{`{"event":"verified","id":"a"}`, `{"event":"verify","read":1}`}, 200,
			`{"verified":[{"event":"verified","id":"a"}],"event":"verify","read":1}`},
		{"a list that failed", Object{List: "verified", Of: "verified"}, []string{`{"event":"verified","id":"a"}`, failed}, 502,
			`{"verified":[{"event":"verified","id":"a"}],` + failed[1:]},
		{"a long list", Object{List: "shares"}, []string{`{"name":"` + long + `"}`, `{"name":"b"}`}, 200, `{"shares":[{"name":"` + long + `"},{"name":"b"}]}`},
		{"a long list that failed", Object{List: "shares"}, []string{`{"name":"` + long + `"}`, failed}, 0, ""},
		{"what is yet to be done", Object{Later: "accepted"}, []string{`{"event":"accepted","id":"1"}`}, 202, `{"event":"accepted","id":"1"}`},
		{"what was done in part", Object{}, []string{`{"event":"error","code":12,"message":"m","kind":"partial"}`}, 409, `{"event":"error","code":12,"message":"m","kind":"partial"}`},
		{"a path that is not there", Object{}, []string{`{"event":"error","code":1,"message":"m","kind":"no_such_path"}`}, 404, `{"event":"error","code":1,"message":"m","kind":"no_such_path"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := httptest.NewServer(c.object.Handler(func(w http.ResponseWriter, r *http.Request) {
				out := NewStream(w, r, ContentTypeLines)
				for _, line := range c.lines {
					out.writeAndFlush([]byte(line), nil)
				}
			}))
			defer server.Close()
			r, err := http.NewRequestWithContext(t.Context(), "GET", server.URL, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Accept", "application/json")
			answer, err := server.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			body, err := io.ReadAll(answer.Body)
			if c.status == 0 {
				if err == nil {
					t.Errorf("an answer that failed late ended as a whole one: %.100s", body)
				}
				return
			}
			if err != nil || answer.StatusCode != c.status || answer.Header.Get("Content-Type") != "application/json" || string(body) != c.want+"\n" || !json.Valid(body) {
				t.Errorf("%s, %s, %v, want %d:\n%.300s\nwant\n%.300s", answer.Status, answer.Header.Get("Content-Type"), err, c.status, body, c.want)
			}
		})
	}
}
