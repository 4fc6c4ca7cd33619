package household

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
)

// uploadAsGuest sends a file to the link of serve-link, as curl -T does. Its content is its name.
func (w *world) uploadAsGuest(c *command, name string) {
	w.t.Helper()
	link := regexp.MustCompile(`http://([\d.:]+)/#(\S+)\s`)
	w.awaitText(c, link.String())
	parts := link.FindStringSubmatch(c.screen.String())

	phone := w.internet.AddMachine()
	phone.Plug(w.home.wires, guestHost)
	defer phone.Unplug()
	defer synctest.Wait() // the server sees the end of the connection before the guest leaves
	client := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: phone.Dial, DisableKeepAlives: true}}

	address := url.URL{Scheme: "http", Host: parts[1], User: url.UserPassword("x", parts[2]), Path: "/" + name}
	request, err := http.NewRequest(http.MethodPut, address.String(), strings.NewReader(name))
	w.must(err)
	answer, err := client.Do(request)
	w.must(err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		w.t.Fatalf("the upload of %s gets %s", name, answer.Status)
	}
}

func TestUploadIsPrivateUnlessItsLinkServesTheFolder(t *testing.T) {
	for line, isPublished := range map[string]bool{
		"serve-link --receive Pictures":            false,
		"serve-link ./Pictures --receive Pictures": true,
	} {
		t.Run(line, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann := w.addServer("ann")
				w.saveFile(ann, "Pictures/scan.jpg", "own")
				w.uploadAsGuest(w.launch(ann, line), "scan.jpg")
				w.expectPublished(ann, map[string]bool{"scan.jpg": true, "scan (2).jpg": isPublished})
			})
		})
	}
}
