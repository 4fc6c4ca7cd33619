package portmap

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Routers of these tests have loopback addresses of their own: all of 127/8 is this machine's, on Linux.
var source = netip.MustParseAddr("127.0.0.1")

func udpAt(t *testing.T, at string, answer func(question []byte) []byte) {
	t.Helper()
	c, err := net.ListenPacket("udp4", at)
	if err != nil {
		t.Skipf("no such address or port here: %v", err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		b := make([]byte, 2048)
		for {
			n, from, err := c.ReadFrom(b)
			if err != nil {
				return
			}
			if a := answer(b[:n]); a != nil {
				c.WriteTo(a, from)
			}
		}
	}()
	t.Cleanup(func() {
		c.Close()
		<-done
	})
}

// gatewayDescription nests the service as routers do.
const gatewayDescription = `<?xml version="1.0" encoding="ISO-8859-1"?><root xmlns="urn:schemas-upnp-org:device-1-0"><device>
<friendlyName>K` + "\xfc" + `che & Bad</friendlyName>
<serviceList><service><serviceType>urn:schemas-upnp-org:service:Layer3Forwarding:1</serviceType><controlURL>/no</controlURL></service></serviceList>
<deviceList><device><deviceList><device><serviceList><service><serviceType>urn:schemas-upnp-org:service:WANPPPConnection:1</serviceType>
<controlURL>/idle</controlURL></service><service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>
<controlURL>/control</controlURL></service></serviceList></device></deviceList></device></deviceList></device></root>`

// startUPnP runs a router whose ports 7 and 8 are taken, and which knows no leases. The first of its two
// services is not in use, and says that its address is 0.0.0.0.
func startUPnP(t *testing.T, at string) (asked chan string) {
	t.Helper()
	asked = make(chan string, 100)
	l, err := net.Listen("tcp4", at+":0")
	if err != nil {
		t.Skipf("no such address here: %v", err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			io.WriteString(w, gatewayDescription)
			return
		}
		body, _ := io.ReadAll(r.Body)
		_, action, _ := strings.Cut(strings.Trim(r.Header["Soapaction"][0], `"`), "#")
		asked <- action + " " + elementText(body, "NewExternalPort") + " " + elementText(body, "NewLeaseDuration")
		refuse := func(code int) {
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprintf(w, "<e><errorCode>%d</errorCode></e>", code)
		}
		switch {
		case r.URL.Path == "/idle":
			io.WriteString(w, `<a xmlns:u="x"><u:R><NewExternalIPAddress>0.0.0.0</NewExternalIPAddress></u:R></a>`)
		case action == "GetExternalIPAddress":
			io.WriteString(w, `<a xmlns:u="x"><u:R><NewExternalIPAddress>44.0.0.1</NewExternalIPAddress></u:R></a>`)
		case elementText(body, "NewExternalPort") == "7":
			refuse(718)
		case elementText(body, "NewExternalPort") == "8":
			refuse(729)
		case action == "AddPortMapping" && elementText(body, "NewLeaseDuration") != "0":
			refuse(725)
		}
	})}}
	s.Start()
	t.Cleanup(s.Close)
	udpAt(t, at+":1900", func(question []byte) []byte {
		if !strings.HasPrefix(string(question), "M-SEARCH") {
			return nil
		}
		return []byte("HTTP/1.1 200 OK\r\nST: x\r\nEXT:\r\nLOCATION: " + s.URL + "/d\r\n\r\n")
	})
	return asked
}

func find(t *testing.T, at string) Router {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	r, err := Find(ctx, netip.MustParseAddr(at), source)
	if err != nil {
		t.Fatal(err)
	}
	if out, err := r.External(t.Context()); err != nil || out.String() != "44.0.0.1" {
		t.Errorf("External = %v, %v", out, err)
	}
	return r
}

func TestUPnPRouterOpensPorts(t *testing.T) {
	asked := startUPnP(t, "127.1.0.1")
	r := find(t, "127.1.0.1")
	for len(asked) > 0 {
		<-asked
	}
	for _, taken := range []uint16{7, 8} {
		if _, err := r.Map(t.Context(), Mapping{TCP, 4000, taken}, time.Minute); !errors.Is(err, ErrTaken) {
			t.Errorf("Map of port %d, which is taken = %v, want ErrTaken", taken, err)
		}
	}
	m, err := r.Map(t.Context(), Mapping{TCP, 4000, 4001}, time.Minute)
	if err != nil || m.Outside != 4001 {
		t.Errorf("Map = %+v, %v", m, err)
	}
	if err := r.Unmap(t.Context(), m); err != nil {
		t.Error(err)
	}
	for _, want := range []string{"AddPortMapping 7 60", "AddPortMapping 8 60", "AddPortMapping 4001 60", "AddPortMapping 4001 0", "DeletePortMapping 4001 "} {
		if got := <-asked; got != want {
			t.Errorf("the router is asked %q, want %q", got, want)
		}
	}
}

func TestPMPRouterOpensPorts(t *testing.T) {
	udpAt(t, "127.1.0.2:5351", func(q []byte) []byte {
		a := []byte{0, q[1] | 128, 0, 0, 0, 0, 0, 9}
		if q[1] == 0 {
			return append(a, 44, 0, 0, 1)
		}
		a = append(a, q[4:8]...)
		if binary.BigEndian.Uint16(q[6:]) == 7 { // it gives another
			a[11] = 8
		}
		return append(a, q[8:12]...)
	})
	r := find(t, "127.1.0.2")
	if m, err := r.Map(t.Context(), Mapping{UDP, 4000, 7}, time.Minute); err != nil || m.Outside != 8 {
		t.Errorf("Map = %+v, %v, want port 8", m, err)
	}
}

// TestPCPRouterIsNotAskedAgain has a router that speaks PCP only, which answers in its own version.
func TestPCPRouterIsNotAskedAgain(t *testing.T) {
	var questions atomic.Int64
	udpAt(t, "127.1.0.3:5351", func(q []byte) []byte {
		questions.Add(1)
		return append([]byte{2, q[1] | 128, 0, 1}, make([]byte, 20)...) // UNSUPP_VERSION
	})
	testset.Mostly(t, "one question", func() (any, bool) { // it is repeated if the answer takes long
		questions.Store(0)
		if _, err := findPMP(t.Context(), netip.MustParseAddr("127.1.0.3"), source); err == nil {
			t.Error("PCP is taken for NAT-PMP")
		}
		return questions.Load(), questions.Load() == 1
	})
}

// A router, or who pretends to be one, sends nobody elsewhere.
func TestRouterNamesItselfOnly(t *testing.T) {
	gateway := netip.MustParseAddr("192.168.1.1")
	for at, ok := range map[string]bool{
		"http://192.168.1.1:5000/d": true, "http://192.168.1.2:5000/d": false, "http://router/d": false,
		"https://192.168.1.1/d": false, "file:///etc/passwd": false, "": false, "http://192.168.1.1@44.0.0.1/": false,
	} {
		if u, err := parseGatewayURL(gateway, new(url.URL), at); (err == nil) != ok {
			t.Errorf("parseGatewayURL(%q) = %v, %v", at, u, err)
		}
	}
}
