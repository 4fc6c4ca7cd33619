package share

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestEverybodyGetsWhatWasPromised lets Ann do random things, and keeps a list of what her screens have promised. After each
// step, all kinds of peers ask for all files in all ways. The name of a subtest is its seed.
func TestEverybodyGetsWhatWasPromised(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	seeds := 12
	if testset.Soak() {
		seeds = 500
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			now := time.Now().Round(0)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(now) + time.Hour) // files have real times, which must not be in the future
				d := &modelDevice{T: t, rng: rand.New(rand.NewPCG(uint64(seed), 80)), home: t.TempDir(), dir: t.TempDir(),
					keys:    map[string]node.NetworkKey{"work": node.NewNetworkKey(), "family": node.NewNetworkKey()},
					contact: sharetest.ID(t, sharetest.Key(t, 1)), stranger: sharetest.ID(t, sharetest.Key(t, 2))}
				d.start()
				defer func() { d.stop() }()
				steps := []func(){d.add, d.add, d.add, d.get, d.pin, d.send, d.remove, d.interrupt, d.interrupt, d.restart, d.move, d.switchUI, d.wait}
				for range 30 {
					chooseOne(d.rng, steps...)()
					synctest.Wait()
					d.checkEverybody()
				}
			})
		})
	}
}

func chooseOne[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

// promise is what Ann was told about one file.
type promise struct {
	name, path string
	id         content.ID
	scope      Scope
	network    string    // the closed network in which she shared it
	command    string    // "until Ctrl-C"
	lasts      bool      // it was already shared until rm
	saidNearby bool      // "on this network"
	until      time.Time // --expire
	isPassedOn bool      // get --serve
	isJustGot  bool      // get without --serve, beside a daemon
	offerEnds  time.Time // send --to the contact
	isOver     bool
}

// modelDevice is Ann's device. It uses its library as the commands do.
type modelDevice struct {
	*testing.T
	rng               *rand.Rand
	home, dir         string
	keys              map[string]node.NetworkKey
	contact, stranger peer.ID

	lib               *Library
	stop              func()
	network           string
	isDaemon, showsUI bool
	running           []string // the commands add and get --serve
	promises          []*promise
	history           []string
}

func (d *modelDevice) did(format string, args ...any) {
	d.history = append(d.history, fmt.Sprintf(format, args...))
}

func (d *modelDevice) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatalf("%v, after:\n%s", err, strings.Join(d.history, "\n"))
	}
}

func (d *modelDevice) start() {
	d.isDaemon = d.rng.IntN(3) == 0
	d.showsUI = false
	d.did("start in the network %q, as a daemon: %v", d.network, d.isDaemon)
	n, err := node.New(d.Context(), node.Config{Dir: d.home, Offline: true, NoMulticast: true, NetworkKey: d.keys[d.network]})
	d.must(err)
	d.lib, err = Open(n, Config{Temporary: !d.isDaemon, Paused: !d.isDaemon, NoWatch: true, NoActivity: true})
	d.must(err)
	var running sync.WaitGroup
	running.Go(func() { d.lib.Run(context.Background()) })
	d.stop = func() {
		d.must(errors.Join(d.lib.Close(), n.Close()))
		running.Wait()
	}
}

// restart ends no command first, as after a crash.
func (d *modelDevice) restart() {
	d.stop()
	d.running = nil
	for _, p := range d.promises {
		p.offerEnds = time.Time{}
	}
	d.start()
}

func (d *modelDevice) move() {
	d.network = chooseOne(d.rng, "", "work", "family")
	d.restart()
}

func (d *modelDevice) newFile() *promise {
	name := fmt.Sprintf("file%c%c", 'a'+len(d.promises)/26, 'a'+len(d.promises)%26)
	p := &promise{name: name, path: sharetest.WriteFile(d.T, d.dir, name, name), id: content.Root([]byte(name)), network: d.network}
	d.promises = append(d.promises, p)
	return p
}

func (d *modelDevice) begin(kind string) (command string) {
	command = fmt.Sprint(kind, len(d.history))
	d.running = append(d.running, command)
	d.lib.BeginCommand(command, false)
	d.updatePause()
	return command
}

func (d *modelDevice) servesShares() bool {
	return d.isDaemon || d.showsUI || slices.ContainsFunc(d.running, func(c string) bool { return strings.HasPrefix(c, "add") })
}

func (d *modelDevice) updatePause() {
	d.lib.ResumeStopped(d.isDaemon || d.showsUI)
	d.lib.publisher.SetPaused(!d.servesShares())
}

func (d *modelDevice) add() {
	p := d.newFile()
	if old := chooseOne(d.rng, d.promises...); !slices.Contains(d.running, old.command) && old.offerEnds.IsZero() && d.rng.IntN(3) == 0 {
		hasExpired := !old.until.IsZero() && time.Now().After(old.until)
		wasAdded := old != p && !old.isOver && !old.isJustGot && !old.isPassedOn && !old.scope.ByID
		lasts := wasAdded && !hasExpired && (old.command == "" || old.lasts)
		p.isOver = true
		err := RecordsOf(d.lib).End(report.Owner{Kind: report.OwnerPin}, old.path) // a path has one promise here; the household has several
		d.must(err)
		p = old
		*old = promise{name: old.name, path: old.path, id: old.id, network: d.network, lasts: lasts}
	}
	p.scope = chooseOne(d.rng, Scope{}, Scope{}, Scope{}, Scope{LANOnly: true}, Scope{Unlisted: true}, Scope{To: d.contact})
	p.until = chooseOne(d.rng, time.Time{}, time.Time{}, time.Now().Add(3*time.Minute).Round(0))
	term := Term{Until: p.until}
	if isExit := d.rng.IntN(4) == 0; !d.isDaemon && !isExit {
		p.command, p.saidNearby = d.begin("add"), d.rng.IntN(3) > 0 && !p.lasts
		term.Commands = []string{p.command}
	}
	d.did("add %s for %s, command %q, nearby %v, expires %v", p.name, p.scope.Who(), p.command, p.saidNearby, !p.until.IsZero())
	_, err := d.lib.Add(d.Context(), p.path, AddOptions{Scope: p.scope, Term: term, DropRestrictions: true})
	d.must(err)
	if !p.saidNearby {
		d.must(d.lib.RecordFarReach(p.command))
	}
}

// get downloads from a share that exists only meanwhile, because the device has no sockets.
func (d *modelDevice) get() {
	p := d.newFile()
	source, err := d.lib.Add(d.Context(), p.path, AddOptions{})
	d.must(err)
	if !d.isDaemon {
		p.command = d.begin("get")
		p.isPassedOn = true
	}
	p.isJustGot = !p.isPassedOn
	d.did("get %s, command %q", p.name, p.command)
	got, err := d.lib.Get(d.Context(), What{ID: p.id}, GetOptions{Dir: d.TempDir(), PassOn: p.isPassedOn, Command: p.command})
	d.must(err)
	p.path = got.Path
	_, err = d.lib.Remove(d.Context(), source.Path)
	d.must(err)
}

func (d *modelDevice) pin() {
	p := d.newFile()
	p.scope = Scope{Unlisted: true, ByID: true}
	d.did("pin %s", p.name)
	_, err := RecordsOf(d.lib).Make(d.Context(), report.Owner{Kind: report.OwnerPin}, p.path, false, nil)
	d.must(err)
}

func (d *modelDevice) send() {
	p := d.newFile()
	p.isOver = true
	p.offerEnds = time.Now().Add(3 * time.Minute)
	d.did("send %s", p.name)
	_, err := d.lib.Send(d.Context(), SendOptions{Paths: []string{p.path}, To: d.contact, Expire: time.Until(p.offerEnds)})
	d.must(err)
}

func (d *modelDevice) remove() {
	if len(d.promises) == 0 {
		return
	}
	p := chooseOne(d.rng, d.promises...)
	if p.isOver {
		return
	}
	p.isOver = true
	d.did("rm %s", p.name)
	if _, err := d.lib.Remove(d.Context(), p.path); !errors.Is(err, ErrNotShared) {
		d.must(err)
	}
}

func (d *modelDevice) interrupt() {
	if len(d.running) == 0 {
		return
	}
	i := d.rng.IntN(len(d.running))
	d.did("Ctrl-C in %s", d.running[i])
	d.lib.EndCommand(d.running[i])
	d.running = slices.Delete(d.running, i, i+1)
	d.updatePause()
}

func (d *modelDevice) switchUI() {
	d.showsUI = !d.showsUI
	d.did("ui runs: %v", d.showsUI)
	d.updatePause()
}

func (d *modelDevice) wait() {
	d.did("two minutes pass")
	time.Sleep(2 * time.Minute)
}

// reach returns where a file is promised now.
func (d *modelDevice) reach(p *promise) (near, far bool) {
	isElsewhere := p.network != "" && p.network != d.network && p.scope.To == ""
	hasExpired := !p.until.IsZero() && time.Now().After(p.until)
	switch {
	case p.isOver || hasExpired || isElsewhere:
		return false, false
	case slices.Contains(d.running, p.command):
		return true, !p.scope.LANOnly
	case p.isPassedOn || (p.command != "" && !p.lasts):
		return false, false
	default:
		near = d.servesShares()
	}
	return near, near && !p.scope.LANOnly && !p.saidNearby
}

func (d *modelDevice) checkEverybody() {
	for _, who := range []struct {
		name    string
		id      peer.ID
		via     node.Via
		network string
	}{
		{"a neighbor", d.stranger, node.ViaLAN, ""},
		{"a far stranger", d.stranger, node.ViaDirect, ""},
		{"the contact", d.contact, node.ViaRelay, ""},
		{"a colleague", d.stranger, node.ViaLAN, "work"},
		{"a relative", d.stranger, node.ViaDirect, "family"},
	} {
		asker := d.lib.access.NeighborAsker(who.id)
		asker.Via = who.via
		asker.IsOutsider = d.network != "" && who.network != d.network
		for _, p := range d.promises {
			d.checkAnswers(who.name, asker, p)
		}
	}
	d.checkAnnouncements()
}

func (d *modelDevice) checkAnswers(who string, asker access.Asker, p *promise) {
	near, far := d.reach(p)
	isInReach := far || (near && asker.Via == node.ViaLAN)
	isMeant := p.scope.To == asker.ID || (p.scope.To == "" && !asker.IsOutsider)
	mayGet := isInReach && isMeant
	mayFind := mayGet && !p.scope.Unlisted && !p.isJustGot
	isOffered := asker.ID == d.contact && time.Now().Before(p.offerEnds)

	data, err := d.lib.files.Open(d.Context(), p.id, d.lib.access.MayDownload(asker))
	if err == nil {
		data.Close()
	}
	d.expect(who+" gets the data of", p, err == nil, mayGet || isOffered)
	byName := wire.MetaRequest{Op: wire.OpName, Key: hex.EncodeToString(Name(p.name).Key())}
	d.expect(who+" learns by name of", p, d.getsManifest(asker, byName), mayGet && !p.scope.ByID)
	byID := wire.MetaRequest{Op: wire.OpID, ID: p.id.String()}
	d.expect(who+" learns by ID of", p, d.getsManifest(asker, byID), mayGet && !p.scope.ByID)
	search := wire.MetaRequest{Op: wire.OpSearch, Query: new(peertest.ParseQuery(d.T, p.name))}
	d.expect(who+" finds", p, d.getsManifest(asker, search), mayFind)
}

func (d *modelDevice) getsManifest(asker access.Asker, q wire.MetaRequest) bool {
	line, err := json.Marshal(q)
	d.must(err)
	var answer bytes.Buffer
	d.must(d.lib.server.AnswerMeta(d.Context(), &answer, line, asker))
	return strings.Contains(answer.String(), `"manifest"`)
}

// checkAnnouncements checks the keys that go to the DHT of the internet, and the number of shares that it is told.
func (d *modelDevice) checkAnnouncements() {
	var failed error
	announced := map[string]bool{}
	for key := range d.lib.publisher.SweptKeys(&failed) {
		announced[string(key)] = true
	}
	d.must(failed)
	listed := 0
	for _, p := range d.promises {
		_, far := d.reach(p)
		isFound := far && !p.scope.Unlisted && !p.isJustGot
		d.expect("the DHT gets the ID of", p, announced[string(p.id.Multihash())], far)
		d.expect("the DHT gets the name of", p, announced[string(Name(p.name).Key())], far && !p.scope.ByID)
		d.expect("the DHT gets the word in", p, announced[string(names.KeyOf(names.WordDigest(p.name)))], isFound)
		if isFound && p.scope.To == "" && d.servesShares() {
			listed++
		}
	}
	asker := d.lib.access.NeighborAsker(d.stranger)
	asker.Via = node.ViaDirect
	found, end, err := listOf(d.T, d.lib, asker, "")
	d.must(err)
	if len(found) != listed || end.Total != listed {
		d.must(fmt.Errorf("a far peer's list has %d of %d shares, want %d", len(found), end.Total, listed))
	}
}

func (d *modelDevice) expect(what string, p *promise, got, want bool) {
	d.Helper()
	if got != want {
		d.must(fmt.Errorf("%s %s: %v, want %v", what, p.name, got, want))
	}
}
