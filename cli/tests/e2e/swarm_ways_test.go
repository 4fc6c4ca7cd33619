package e2e

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// swarmFolder is the followed or synced directory. It has only firstSwarmFile until the transfer begins.
const swarmFolder, firstSwarmFile = "folder", "first"

// swarmWay prepares the devices for one way to move the data.
type swarmWay func(*swarm) swarmTransfer

// swarmTransfer is a prepared transfer.
type swarmTransfer struct {
	run       func() // returns when the last receiver has finished
	checkCopy func(*swarmDevice)
}

// prepareGet lets the receivers run get --serve, without daemons.
func (s *swarm) prepareGet() swarmTransfer {
	s.addData()
	return s.downloadWith(s.startServingGet)
}

func (s *swarm) preparePlainGet() swarmTransfer {
	s.addData()
	return s.downloadWith(s.startGet)
}

func (s *swarm) prepareGetWithoutServing() swarmTransfer {
	s.addData()
	return s.downloadWith(func(d *swarmDevice) { d.command = s.start(d, "get", swarmData, "--no-serve") })
}

func (s *swarm) prepareGetWithDaemons() swarmTransfer {
	s.startDaemons(s.receivers...)
	s.addData()
	return s.downloadWith(s.startGet)
}

func (s *swarm) addData() {
	s.startDaemons(s.sharer)
	s.sharer.Must(s.t, "add", swarmData)
}

func (s *swarm) startGet(d *swarmDevice) { d.command = s.start(d, "get", swarmData) }

func (s *swarm) startServingGet(d *swarmDevice) {
	d.command = s.start(d, "get", swarmData, "--serve", "10m")
}

// downloadWith returns a transfer in which each receiver runs one command.
func (s *swarm) downloadWith(startCommand func(*swarmDevice)) swarmTransfer {
	run := func() {
		for _, d := range s.receivers {
			startCommand(d)
		}
		s.awaitDownloads()
	}
	return swarmTransfer{run, s.compareAt(swarmData)}
}

// compareAt returns a check that a receiver has the same at a path as the sharer.
func (s *swarm) compareAt(path string) func(*swarmDevice) {
	return func(d *swarmDevice) {
		lab.CheckSame(s.t, filepath.Join(s.sharer.Dir, path), filepath.Join(d.Dir, path))
	}
}

func (s *swarm) prepareFollow() swarmTransfer {
	return s.prepareFolder(func() {
		s.sharer.Must(s.t, "add", swarmFolder, "--watch")
		for _, d := range s.receivers {
			d.Must(s.t, "follow", s.sharer.daemon.ID()+"/"+swarmFolder, swarmFolder)
		}
	})
}

func (s *swarm) prepareSync() swarmTransfer {
	return s.prepareFolder(func() {
		for _, d := range s.receivers {
			code := s.sharer.Must(s.t, "sync", swarmFolder).Text("code")
			d.Must(s.t, "sync", code, swarmFolder)
		}
	})
}

// prepareFolder returns a transfer that moves the data into a folder which the receivers have joined.
func (s *swarm) prepareFolder(joinFolder func()) swarmTransfer {
	s.startDaemons(s.listDevices()...)
	lab.WriteRandom(s.t, filepath.Join(s.sharer.Dir, swarmFolder, firstSwarmFile), lab.KiB, firstSwarmFile)
	joinFolder()
	s.awaitInFolders(firstSwarmFile)
	moved := filepath.Join(swarmFolder, swarmData)
	run := func() {
		lab.NoError(s.t, os.Rename(filepath.Join(s.sharer.Dir, swarmData), filepath.Join(s.sharer.Dir, moved)))
		for name := range s.files {
			s.awaitInFolders(name)
		}
	}
	return swarmTransfer{run, s.compareAt(moved)}
}

func (s *swarm) awaitInFolders(name string) {
	for _, d := range s.receivers {
		path := filepath.Join(d.Dir, swarmFolder, name)
		s.await(path, func() bool { return lab.Exists(path) })
	}
}

func (s *swarm) preparePin() swarmTransfer {
	members := s.listDevices()
	s.startDaemons(members...)
	s.sharer.Must(s.t, "group", "create", "team")
	for _, d := range s.receivers {
		token := s.sharer.Must(s.t, "group", "invite").Text("token")
		d.Must(s.t, "group", "join", token)
	}
	run := func() {
		s.sharer.Must(s.t, "pin", swarmData, "--replicas", "all", "--wait", "--copies", fmt.Sprint(len(members)))
	}
	return swarmTransfer{run, s.checkReplica}
}

func (s *swarm) checkReplica(d *swarmDevice) {
	if missing := s.countMissing(filepath.Join(d.Home, "store")); missing > 0 {
		s.t.Errorf("the replica in %s lacks %d of %d files", d.Netns, missing, len(s.files))
	}
}

// prepareLibtorrent gives each receiver the torrent and the addresses of all other devices, so that it needs no search.
func (s *swarm) prepareLibtorrent() swarmTransfer {
	torrent := filepath.Join(s.t.TempDir(), "torrent")
	s.startLibtorrent(s.sharer, torrent, nil)
	s.sharer.command.Await(s.t, "the torrent", lab.OfKind("done"))
	return s.downloadWith(func(d *swarmDevice) { s.startLibtorrent(d, torrent, s.listDevices()) })
}

func (s *swarm) startLibtorrent(d *swarmDevice, torrent string, sources []*swarmDevice) {
	args := []string{lab.Python, "testdata/swarm.py", torrent, filepath.Join(d.Dir, swarmData), lab.ForwardedPort}
	for _, source := range sources {
		if source != d {
			args = append(args, source.machine.Address)
		}
	}
	d.command = lab.StartProcess(s.t, lab.CommandIn(s.t.Context(), d.Netns, args...))
	s.processes = append(s.processes, d.command)
}
