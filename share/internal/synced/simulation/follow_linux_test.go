package simulation

import (
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

func (d *device) Publish() {
	defer d.pause(0)
	_, err := d.library.Add(d.t.Context(), d.Folder, share.AddOptions{Watch: true})
	d.must(err)
}

func (d *device) Follow(publisher synclab.Device) {
	defer d.pause(0)
	other := publisher.(*device)
	what := names.What{Name: names.Name(filepath.Base(other.Folder)), Publisher: other.id}
	_, err := d.library.Follow(d.t.Context(), what, d.Folder, share.FollowOptions{Peers: []peer.AddrInfo{*host.InfoFromHost(other.host)}, Detached: true})
	d.must(err)
}

func (d *device) ReadFollowed() (s share.Followed) {
	d.pause(0)
	if list := d.library.ExamineFollowed(d.t.Context()); len(list) > 0 {
		s = list[0]
	}
	return s
}

func (d *device) Accept() {
	defer d.pause(0)
	d.must(d.library.AcceptFollowed(d.Folder))
}

func (d *device) setClockOfFollowed() {
	c, err := catalog.Open(filepath.Join(d.Home, "catalog.db"))
	d.must(err)
	defer c.Close()
	var all []catalog.Followed
	for f, err := range c.Followed() {
		d.must(err)
		all = append(all, f)
	}
	for _, f := range all {
		f.Clock = time.Now()
		d.must(c.PutFollowed(&f))
	}
}
