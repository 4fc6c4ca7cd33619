package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// way is a column of the table of promises. It says how Ann gives her album to Bob, with the commands that they type.
type way struct {
	name string
	// offer lets Ann offer the album, and returns when Bob can take it.
	offer func(s *scene, flags ...string) offered
	// take lets Bob save the album in his working directory, and returns when there is a result.
	take func(s *scene, ticket string) taken
	// end lets Ann end the share as her screen says.
	end func(*scene, offered)
	// askForMissing lets Bob ask for something that Ann does not have.
	askForMissing func(s *scene, flags ...string) taken
	// printed returns the texts on Ann's screens that stand for the album, in all forms that take must accept.
	printed func(*scene, offered) []string
	// damage damages the files that the way stores at one of the two, and returns their names.
	damage func(*scene) (*person, []string)

	keepsUpToDate bool     // later changes reach the copy
	forOnePerson  bool     // only the ticket opens the share, which has the flag --expire
	forSeveral    []string // flags with which a ticket works several times
	noFileMode    string   // why a file that is offered alone loses its mode; empty: it does not
}

// offered is the result of way.offer.
type offered struct {
	*lab.Process        // Ann's command, which may have ended
	ticket       string // what Ann passes on: a link, a code or a name
}

// taken is what Bob sees after a command, or in his browser.
type taken struct {
	ok     bool // the screen says that everything has arrived
	code   int  // exit code, or stillRuns
	screen string
	dir    string // where the album is saved
}

const stillRuns = -1

var byAdd = &way{
	name:          "add",
	offer:         func(s *scene, flags ...string) offered { return s.offer(`(?m)^link +(\S+)`, "add", flags) },
	take:          takeByGet,
	end:           endByRm,
	askForMissing: func(s *scene, flags ...string) taken { return s.run(s.bob, append(flags, "get", "missing")...) },
	printed: func(s *scene, o offered) []string {
		return append(asPasted(o.ticket), albumName, s.find(screenOf(o.Process), `b3:\w+`), s.find(s.mustRun(s.ann, "ls"), shortID))
	},
	damage: func(s *scene) (*person, []string) {
		return s.ann, s.overwrite(s.ann, "trust.txt", "transfers.json", "blocked-names.json", "user-homes.json")
	},
}

var bySend = &way{
	name:  "send",
	offer: func(s *scene, flags ...string) offered { return s.offer(`get it +p2pshare get (\S+)`, "send", flags) },
	take:  takeByGet,
	end:   endByCtrlC,
	askForMissing: func(s *scene, flags ...string) taken {
		return s.run(s.bob, append(flags, "get", s.makeUpCode(), "--timeout", "5s")...) // by default it waits for the sender
	},
	printed: func(_ *scene, o offered) []string { return asPasted(o.ticket) },
	damage:  func(s *scene) (*person, []string) { return s.ann, s.overwrite(s.ann, "offers.json") },

	forOnePerson: true,
	forSeveral:   []string{"--receivers", "9"},
}

var byLink = &way{
	name:          "link",
	offer:         func(s *scene, flags ...string) offered { return s.offer(`link +(http\S+)`, "serve-link", flags) },
	take:          takeInBrowser,
	end:           endByCtrlC,
	askForMissing: func(s *scene, flags ...string) taken { return s.run(s.bob, append(flags, "serve-link", "missing")...) },
	printed: func(_ *scene, o offered) []string {
		page, _, _ := strings.Cut(o.ticket, "#")
		return []string{o.ticket, page + "# " + o.ticket + "\n"} // the second is the whole link, pasted into the form of the page
	},
	damage: func(s *scene) (*person, []string) { return s.ann, s.overwrite(s.ann, "api.sessions") },

	forOnePerson: true,
	noFileMode:   "the browser chooses the mode of a file",
}

var byFollow = &way{
	name:          "follow",
	offer:         func(s *scene, flags ...string) offered { return byAdd.offer(s, append(flags, "--watch")...) },
	take:          func(s *scene, ticket string) taken { return s.follow(ticket) },
	end:           endByRm,
	askForMissing: func(s *scene, flags ...string) taken { return s.follow(s.idOf(s.ann)+"/missing", flags...) },
	printed: func(s *scene, o offered) []string {
		return []string{o.ticket, "*" + o.ticket + "*", s.idOf(s.ann) + "/" + albumName}
	},
	damage: func(s *scene) (*person, []string) {
		path := filepath.Join(s.bob.Home, "catalog.db")
		data, err := os.ReadFile(path)
		s.check(err)
		s.check(os.WriteFile(path, bytes.ReplaceAll(data, []byte(`{"dir":"`), []byte("noise...")), 0o600)) // the record of the followed folder
		return s.bob, []string{"catalog.db"}
	},

	keepsUpToDate: true,
	noFileMode:    "only folders can be followed",
}

var bySync = &way{
	name:  "sync",
	offer: func(s *scene, flags ...string) offered { return s.offer(`join +p2pshare sync (\S+)`, "sync", flags) },
	take:  func(s *scene, ticket string) taken { return s.joinFolder(ticket) },
	end:   func(s *scene, _ offered) { s.mustRun(s.ann, "sync", "--stop", albumName) },
	askForMissing: func(s *scene, flags ...string) taken {
		return s.joinFolder(s.makeUpCode(), append(flags, "--timeout", "5s")...)
	},
	printed: func(s *scene, o offered) []string { // a code works once
		another := func() string { return s.way.offer(s).ticket }
		return []string{o.ticket, "*" + another() + "*", "p2pshare sync " + another()}
	},
	damage: func(s *scene) (*person, []string) {
		records, _ := filepath.Glob(filepath.Join(s.bob.Home, "synced", "*.json"))
		s.overwrite(s.bob, filepath.Join("synced", filepath.Base(records[0])))
		return s.bob, []string{albumName + " was replaced, because it is damaged"} // people know the folder, and not its ID
	},

	forOnePerson:  true,
	keepsUpToDate: true,
	noFileMode:    "only folders can be synced",
}

// byPin needs daemons. Bob's runs only until he has his replica, unless the scene had it before. The replicas are then
// the only source of the album.
var byPin = &way{
	name: "pin",
	offer: func(s *scene, flags ...string) offered {
		if s.ann.daemon == nil {
			s.startDaemon(s.ann)
		}
		if s.bob.daemon == nil {
			s.startDaemon(s.bob)
			defer s.stopDaemon(s.bob)
		}
		s.mustRun(s.ann, "group", "create", "office")
		s.mustRun(s.bob, "group", "join", s.find(s.mustRun(s.ann, "group", "invite"), `p2pshare-invite-\S+`))
		s.bob.isMember = true
		o := s.offer(`copies +2 of 2 are verified`, "pin", append(flags, "--wait", "--replicas", "2"))
		o.ticket = "@office/" + albumName
		return o
	},
	take:          takeByGet,
	end:           func(s *scene, _ offered) { s.mustRun(s.ann, "unpin", albumName, "--now") },
	askForMissing: func(s *scene, flags ...string) taken { return s.run(s.bob, append(flags, "get", "@office/missing")...) },
	printed: func(s *scene, o offered) []string {
		return []string{s.find(s.mustRun(s.ann, "pins"), shortID), s.find(screenOf(o.Process), `b3:\w+`), albumName, o.ticket}
	},
	damage: func(s *scene) (*person, []string) {
		groups, _ := filepath.Glob(filepath.Join(s.ann.Home, "groups", "*", "group.json*"))
		for _, path := range groups {
			s.check(os.WriteFile(path, noise, 0o600))
		}
		followed := filepath.Join("followed", strings.Repeat("ab", 32), "follow.json")
		return s.ann, append(s.overwrite(s.ann, followed, "sealed/owner.json"), "group.json")
	},
}

// shortID matches the beginning of a content ID in a list.
const shortID = ` ([0-9a-f]{8}) `

// asPasted returns a link or a code as it is, in bold in a chat, and with the command before it.
func asPasted(ticket string) []string {
	return []string{ticket, "*" + ticket + "*", "p2pshare get " + ticket}
}

// makeUpCode returns a code that Ann has not made.
func (s *scene) makeUpCode() string {
	if strings.HasPrefix(s.ticket, "1111") {
		return "2222-guitar-river-lamp"
	}
	return "1111-guitar-river-lamp"
}

func takeByGet(s *scene, ticket string) taken {
	got := s.run(s.bob, "get", ticket)
	got.dir = s.bob.album()
	return got
}

func endByRm(s *scene, _ offered) { s.mustRun(s.ann, "rm", albumName) }

func endByCtrlC(s *scene, o offered) {
	o.Cmd.Process.Signal(os.Interrupt) // the command may have ended after a delivery
	o.AwaitEvents(s.t)
	if s.ann.daemon != nil { // the daemon learns of the end a moment later
		s.await("the end of the share", func() bool { return !strings.Contains(s.mustRun(s.ann, "ls"), albumName) })
	}
}

// follow lets Bob follow a directory until the first update has a result.
func (s *scene) follow(what string, flags ...string) taken {
	return s.awaitFirstUpdate(s.start(s.bob, append(flags, "follow", what, albumName)...), `follows .*`)
}

// joinFolder lets Bob join a synced folder until the first update has a result.
func (s *scene) joinFolder(code string, flags ...string) taken {
	return s.awaitFirstUpdate(s.start(s.bob, append(flags, "sync", code, albumName)...), `syncs .*(up to date|waits|asks).*`)
}

// awaitFirstUpdate waits until a command of Bob prints a result, and then ends it.
func (s *scene) awaitFirstUpdate(p *lab.Process, result string) taken {
	found := s.awaitText(p, result)
	got := taken{code: stillRuns, screen: screenOf(p), dir: s.bob.album()}
	got.ok = found && strings.Contains(got.screen, "up to date")
	p.Cmd.Process.Signal(os.Interrupt) // with a daemon, the command has ended already
	if code, _ := p.AwaitEvents(s.t); !found {
		got.code = code
	}
	return got
}

// linkPage is the page of a link in a browser without scripts.
type linkPage struct {
	client http.Client
	origin string
}

// openInBrowser opens a link. If that fails, the next request fails as well.
func (s *scene) openInBrowser(link string) *linkPage {
	origin, code, _ := strings.Cut(link, "/#")
	p := &linkPage{origin: origin}
	p.client.Jar, _ = cookiejar.New(nil) // never fails
	p.client.Timeout = lab.CommandMax
	p.client.Transport = &http.Transport{DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) { return lab.DialIn(s.host, address) }}
	s.await("the page of the link", func() bool { // it reloads itself while the sender reads the files
		_, err := p.request("POST", "/open", "code="+code)
		return err == nil || !strings.HasPrefix(err.Error(), "503")
	})
	return p
}

func (p *linkPage) request(method, path, body string) ([]byte, error) {
	req, err := http.NewRequest(method, p.origin+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Origin", p.origin)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	answer, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if answer.StatusCode >= 400 {
		return nil, fmt.Errorf("%s: %s", answer.Status, data)
	}
	return data, err
}

// takeInBrowser downloads the album as an archive, and unpacks it as unzip does. The list of missing files in the
// archive counts as Bob's screen.
func takeInBrowser(s *scene, link string) taken {
	data, err := s.openInBrowser(link).request("GET", "/file?format=zip", "")
	if err != nil {
		return taken{screen: err.Error()}
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	s.check(err)
	got := taken{ok: true, dir: s.bob.album()}
	for _, f := range archive.File {
		r, err := f.Open()
		s.check(err)
		text, err := io.ReadAll(r)
		s.check(err)
		if f.Name == "p2pshare-missing-files.txt" {
			got.ok = false
			got.screen = string(text)
		} else if !f.Mode().IsDir() {
			s.write(s.bob, f.Name, string(text), f.Mode())
		}
	}
	return got
}
