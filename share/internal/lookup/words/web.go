package words

import (
	"regexp"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/report"
)

var (
	// browserLinkPattern matches the IP address with its port, and the secret, of a link that a device serves itself. Both
	// become part of a printed command, so the pattern allows no other characters.
	browserLinkPattern = compileLater(`(?i)(?:http://|^|[^\w./:@-])((?:\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-f:]{2,39}\])(?::\d{1,5})?)/#([a-z2-7]{26})\b`)
	webAddressPattern  = compileLater(`(?i)https?://`)
	// shareLinkPattern matches the link of a share, also a damaged one. On a web page, its last part is base64 that begins
	// with w. A capital letter tells that from an anchor such as #welcome.
	shareLinkPattern = compileLater(`(?i:p2pshare(:|%3a))\S|#(\S*/)?w[\w-]*[A-Z]`)
)

func compileLater(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// refuseWebAddress returns a *report.WebAddressError if a text of the kind names.SecretLink is only for browsers, or else nil.
//
// A link http://IP:PORT/#SECRET is not downloaded, because it is less safe than a code: plain HTTP shows the secret and the files
// to the network, and nothing proves who has sent the bytes.
func refuseWebAddress(text string) error {
	if parts := browserLinkPattern().FindStringSubmatch(text); parts != nil {
		link := &report.WebAddressError{Host: parts[1], Secret: strings.ToUpper(parts[2])}
		return report.WithKey(link, "error.is_browser_link", report.Values{"link": "http://" + link.Host + "/#" + link.Secret})
	}
	if webAddressPattern().MatchString(text) && !shareLinkPattern().MatchString(text) {
		return report.WithKey(&report.WebAddressError{}, "error.is_web_address", nil)
	}
	return nil
}
