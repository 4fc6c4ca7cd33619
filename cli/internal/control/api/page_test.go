package api

import "testing"

func TestParsePage(t *testing.T) {
	for text, want := range map[string]string{
		"https://share.example": "https://share.example/", " https://share.example/ ": "https://share.example/",
		"https://ann.example/p2p/page.html": "https://ann.example/p2p/page.html", "https://[2001:db8::7]:8443/": "https://[2001:db8::7]:8443/",
		"http://192.168.1.5:8080": "http://192.168.1.5:8080/", "http://nas/page": "http://nas/page", "http://nas.local/": "http://nas.local/", "http://[::1]:80/": "http://[::1]:80/",
		"http://share.example/": "", "http://192.0.2.7/": "", "http://NAS.example./": "", "share.example": "", "/page": "", "ftp://share.example/": "", "https://": "",
		"https://share.example/#x": "", "https://share.example/#": "", "https://share.example/?x": "", "https://share.example/?": "", "https://ann:pw@share.example/": "", "https://a b/": "", "": "",
	} {
		got, err := ParsePage(text)
		if got != want || (err == nil) != (want != "") {
			t.Errorf("ParsePage(%q) = %q, %v, want %q", text, got, err, want)
		}
	}
}
