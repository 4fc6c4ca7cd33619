package proxy

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"testing"
)

func TestPasswordIsBlamedOnlyIfOneCanWork(t *testing.T) {
	t.Parallel()
	for offered, want := range map[string]error{"NTLM": errLoginMethod, `Negotiate, Basic realm="office"`: errPassword} {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			http.ReadRequest(bufio.NewReader(server))
			io.WriteString(server, "HTTP/1.1 407 No\r\nProxy-Authenticate: "+offered+"\r\n\r\n")
		}()
		p := &Proxy{url: &url.URL{Scheme: "http"}}
		if _, err := p.requestByHTTP(t.Context(), client, "example.org:443"); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", offered, err, want)
		}
	}
}
