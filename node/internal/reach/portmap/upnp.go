package portmap

import (
	"bufio"
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	// ssdpEvery is the time between two searches with SSDP, the discovery protocol of UPnP. A search is
	// repeated because datagrams may be lost.
	ssdpEvery = 400 * time.Millisecond
	// upnpMax limits one request to a router, and upnpBytesMax its answer.
	upnpMax      = 3 * time.Second
	upnpBytesMax = 256 << 10
	// devicesDeep is the allowed nesting of devices. The services of a gateway are at the third level.
	devicesDeep = 8
)

// upnpTargets lists all types to search for, because some routers answer only to one of them.
var upnpTargets = []string{
	"urn:schemas-upnp-org:device:InternetGatewayDevice:1",
	"urn:schemas-upnp-org:device:InternetGatewayDevice:2",
	"urn:schemas-upnp-org:service:WANIPConnection:1",
}

type upnp struct {
	service string // service type
	control string // URL for requests
	source  netip.Addr
}

// findUPnP uses SSDP to ask the gateway for the URL of its description, and reads the description.
func findUPnP(ctx context.Context, gateway, source netip.Addr) (Router, error) {
	group := net.UDPAddrFromAddrPort(netip.MustParseAddrPort("239.255.255.250:1900"))
	c, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(source, 0)))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	tried := map[string]bool{}
	answer := make([]byte, 2048)
	for ctx.Err() == nil {
		for _, target := range upnpTargets {
			question := "M-SEARCH * HTTP/1.1\r\nHOST: 239.255.255.250:1900\r\nMAN: \"ssdp:discover\"\r\nMX: 1\r\nST: " + target + "\r\n\r\n"
			for _, to := range []*net.UDPAddr{group, net.UDPAddrFromAddrPort(netip.AddrPortFrom(gateway, 1900))} {
				c.WriteToUDP([]byte(question), to) // ask by multicast and directly, because one of the two may be blocked
			}
		}
		c.SetReadDeadline(time.Now().Add(ssdpEvery))
		for {
			n, from, err := c.ReadFromUDPAddrPort(answer)
			if err != nil {
				break // the time for answers is over, or ctx has ended
			}
			location := ssdpLocation(answer[:n])
			if from.Addr().Unmap() != gateway || location == "" || tried[location] || len(tried) == 8 {
				continue
			}
			tried[location] = true
			if r, err := findForwardingService(ctx, location, gateway, source); err == nil {
				return r, nil
			}
		}
	}
	return nil, ctx.Err()
}

// ssdpLocation returns the URL in an SSDP answer, or an empty string.
func ssdpLocation(answer []byte) string {
	r, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(answer)), nil)
	if err != nil {
		return ""
	}
	r.Body.Close()
	return r.Header.Get("Location")
}

type device struct {
	Services []struct {
		Type    string `xml:"serviceType"`
		Control string `xml:"controlURL"`
	} `xml:"serviceList>service"`
	Devices []device `xml:"deviceList>device"`
}

// findForwardingService reads a device's description from the URL location. It returns the first service that forwards
// ports and knows its external address, or else the first one that forwards ports.
func findForwardingService(ctx context.Context, location string, gateway, source netip.Addr) (Router, error) {
	base, err := parseGatewayURL(gateway, new(url.URL), location)
	if err != nil {
		return nil, err
	}
	text, err := requestHTTP(ctx, http.MethodGet, base.String(), nil, nil)
	if err != nil {
		return nil, err
	}
	var root struct {
		Base   string `xml:"URLBase"`
		Device device `xml:"device"`
	}
	if err := newLenientXMLDecoder(text).Decode(&root); err != nil {
		return nil, fmt.Errorf("description of %s: %w", base, err)
	}
	if root.Base != "" {
		base, err = parseGatewayURL(gateway, base, root.Base)
		if err != nil {
			return nil, err
		}
	}
	var services []*upnp
	var visit func(device, int)
	visit = func(d device, depth int) {
		for _, s := range d.Services {
			if !strings.Contains(s.Type, ":WANIPConnection:") && !strings.Contains(s.Type, ":WANPPPConnection:") {
				continue
			}
			if at, err := parseGatewayURL(gateway, base, s.Control); err == nil && len(services) < 8 {
				services = append(services, &upnp{s.Type, at.String(), source})
			}
		}
		for _, inner := range d.Devices {
			if depth < devicesDeep {
				visit(inner, depth+1)
			}
		}
	}
	visit(root.Device, 0)
	var unsure Router
	for _, s := range services { // prefer a service that knows its external address, because others may belong to an unused connection
		outside, err := s.External(ctx)
		if err == nil && !outside.IsUnspecified() {
			return s, nil
		}
		if err == nil && unsure == nil {
			unsure = s
		}
	}
	if unsure == nil {
		return nil, errors.New("no service there opens ports")
	}
	return unsure, nil
}

// parseGatewayURL parses a URL of the gateway. It refuses URLs of other machines.
func parseGatewayURL(gateway netip.Addr, base *url.URL, text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return nil, err
	}
	u = base.ResolveReference(u)
	if u.Scheme != "http" || u.Hostname() != gateway.String() {
		return nil, fmt.Errorf("%s is not the router's own", u)
	}
	return u, nil
}

// External implements Router. Some routers return 0.0.0.0 although they forward ports.
func (r *upnp) External(ctx context.Context) (netip.Addr, error) {
	answer, err := r.sendSOAPAction(ctx, "GetExternalIPAddress", nil)
	if err != nil {
		return netip.Addr{}, err
	}
	return netip.ParseAddr(strings.TrimSpace(elementText(answer, "NewExternalIPAddress")))
}

// Error codes of AddPortMapping (WANIPConnection:1, section 2.4.16, and WANIPConnection:2).
const (
	upnpTaken     = "718" // ConflictInMappingEntry
	upnpTakenElse = "729" // ConflictWithOtherMechanisms
	upnpPermanent = "725" // OnlyPermanentLeasesSupported
)

func (r *upnp) Map(ctx context.Context, m Mapping, lease time.Duration) (Mapping, error) {
	args := [][2]string{
		{"NewRemoteHost", ""}, {"NewExternalPort", fmt.Sprint(m.Outside)}, {"NewProtocol", string(m.Protocol)},
		{"NewInternalPort", fmt.Sprint(m.Inside)}, {"NewInternalClient", r.source.String()}, {"NewEnabled", "1"},
		{"NewPortMappingDescription", "p2pshare"}, {"NewLeaseDuration", fmt.Sprint(int(lease / time.Second))},
	}
	_, err := r.sendSOAPAction(ctx, "AddPortMapping", args)
	var no refusal
	if errors.As(err, &no) && no == upnpPermanent {
		args[len(args)-1][1] = "0"
		_, err = r.sendSOAPAction(ctx, "AddPortMapping", args)
	}
	if errors.As(err, &no) && (no == upnpTaken || no == upnpTakenElse) {
		return m, ErrTaken
	}
	return m, err
}

func (r *upnp) Unmap(ctx context.Context, m Mapping) error {
	_, err := r.sendSOAPAction(ctx, "DeletePortMapping", [][2]string{
		{"NewRemoteHost", ""}, {"NewExternalPort", fmt.Sprint(m.Outside)}, {"NewProtocol", string(m.Protocol)}})
	return err
}

type refusal string

func (r refusal) Error() string { return "the router refuses: UPnP error " + string(r) }

func (r *upnp) sendSOAPAction(ctx context.Context, action string, args [][2]string) ([]byte, error) {
	var b bytes.Buffer
	b.WriteString(`<?xml version="1.0"?><s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/"><s:Body><u:` + action + ` xmlns:u="`)
	xml.EscapeText(&b, []byte(r.service))
	b.WriteString(`">`)
	for _, a := range args {
		b.WriteString("<" + a[0] + ">" + a[1] + "</" + a[0] + ">")
	}
	b.WriteString("</u:" + action + "></s:Body></s:Envelope>")
	return requestHTTP(ctx, http.MethodPost, r.control, &b, http.Header{
		"Content-Type": {`text/xml; charset="utf-8"`}, "SOAPACTION": {`"` + r.service + "#" + action + `"`}})
}

// routers is the HTTP client for requests to routers. It uses no proxy and follows no redirects.
var routers = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func requestHTTP(ctx context.Context, method, at string, body io.Reader, header http.Header) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, upnpMax)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, method, at, body)
	if err != nil {
		return nil, err
	}
	if header != nil {
		q.Header = header
	}
	r, err := routers.Do(q)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(io.LimitReader(r.Body, upnpBytesMax))
	if err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		if code := elementText(text, "errorCode"); code != "" {
			return nil, refusal(strings.TrimSpace(code))
		}
		return nil, fmt.Errorf("%s: %s", at, r.Status)
	}
	return text, nil
}

// newLenientXMLDecoder decodes the XML of routers, which is often invalid. UPnP requires UTF-8, but some routers use
// another encoding, with or without declaring it. Some do not escape "&" in a name. Only ASCII matters here, so
// all other bytes become "?".
func newLenientXMLDecoder(text []byte) *xml.Decoder {
	ascii := bytes.Map(func(r rune) rune {
		if r >= utf8.RuneSelf {
			return '?'
		}
		return r
	}, text)
	d := xml.NewDecoder(bytes.NewReader(ascii))
	d.Strict = false
	d.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil }
	return d
}

// elementText returns the text of the first element with the given name, in any namespace.
func elementText(text []byte, name string) string {
	d := newLenientXMLDecoder(text)
	for {
		t, err := d.Token()
		if err != nil {
			return ""
		}
		if start, ok := t.(xml.StartElement); ok && start.Name.Local == name {
			var value string
			if d.DecodeElement(&value, &start) != nil {
				return ""
			}
			return value
		}
	}
}
