package household

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing/synctest"
)

// linkPattern matches a link for browsers, with its host and its secret.
var linkPattern = regexp.MustCompile(`http://([\d.:]+)/#(\w+)`)

const (
	guestHost       = 250 // the last byte of a guest's address
	guestAnswerSize = 1 << 20
)

// downloadAsGuest gets a path of a link as curl does, and unpacks it if it is an archive. The empty path is the whole link.
func (w *world) downloadAsGuest(at *place, link, name string) (files, error) {
	phone := w.internet.AddMachine()
	phone.Plug(at.wires, guestHost)
	defer phone.Unplug()
	defer synctest.Wait() // the server sees the end of the connection before the guest leaves
	client := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: phone.Dial, DisableKeepAlives: true}}

	parts := linkPattern.FindStringSubmatch(link)
	address := url.URL{Scheme: "http", Host: parts[1], User: url.UserPassword("x", parts[2]), Path: "/" + name}
	answer, err := client.Get(address.String())
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, guestAnswerSize))
	switch {
	case err != nil:
		return nil, err
	case answer.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s: %s", answer.Status, bytes.TrimSpace(body))
	case answer.Header.Get("Content-Type") != "application/zip":
		return files{name: content(body)}, nil
	}
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return nil, err
	}
	return readTree(archive), nil
}

// serveLink makes a link, which a guest opens at once. The link stays, beside whatever people do later.
func (w *world) serveLink(d *device) bool {
	paths := d.listTopLevel()
	if len(paths) == 0 {
		return false
	}
	root := pick(w, paths)
	c := w.runScript(d, "serve-link", "./"+root)
	link := linkPattern.FindString(c.screen.String())
	if strings.Contains(c.screen.String(), "closed network of network_key") { // a peer keeps its network while it runs
		return true
	}
	if link == "" {
		w.story.fail(besideRefused, c, "%s makes no link", c)
		return true
	}
	got, err := w.downloadAsGuest(d.place, link, "")
	if err != nil {
		w.story.fail(promiseBroken, c, "the guest of %s gets nothing: %v", c, err)
		return true
	}
	w.noteAudience(c, got, nil)
	w.check.checkNewLink(c, root, got)
	return true
}

// checkNewLink checks that a guest has got a path whole, except for the files in it that are for certain people.
func (k *checker) checkNewLink(c *command, root string, got files) {
	k.story.Counts["downloads of guests"]++
	disk := k.disks[c.device]
	present := disk.files.below(root)
	allowed := files{}
	var leftOut []string
	for _, name := range present.sortedPaths() {
		limit, isLimited := disk.restricted[name]
		isStated := isLimited && !limit.isDownload && limit.terms.people != nil
		if !isStated || limit.root == root {
			allowed[name] = present[name]
		}
		if !got.has(present[name]) {
			leftOut = append(leftOut, strings.TrimPrefix(name, root))
		}
	}
	for _, arrived := range got {
		if disk.hasEverHad(arrived) && !allowed.has(arrived) {
			k.story.fail(leakToGuest, c, "the guest of %s gets %q", c, arrived)
		}
	}
	onlyGuests := &terms{people: []*device{}}
	k.checkLeftOut(&promise{holder: c.device, command: c, root: root, terms: onlyGuests}, leftOut)
}
