package report

import (
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Crowd counts the devices that download a share from this peer, or have done so lately. It rests on their own reports, so it is no
// proof that a copy exists.
type Crowd struct {
	Name names.Name `json:"name"` // of the share; untrusted text: escape it before showing
	ID   content.ID `json:"id"`   // of the version that these devices download
	Path string     `json:"path"` // absolute path of the share
	Size int64      `json:"size"` // in bytes

	Devices     int `json:"devices"`     // number of all devices, including those that have stopped
	Have        int `json:"have"`        // those that have verified all of it
	Downloading int `json:"downloading"` // those that are downloading it now
	Unknown     int `json:"unknown"`     // those that do not report how far they are, such as other implementations
	// bytes that the slowest device has, of those that download and report; left out: there is none, or it has nothing
	Slowest int64 `json:"slowest,omitempty"`
	// true: some devices are downloading, and can get the rest from devices that are there and seed
	CanLeave bool `json:"can_leave"`

	Downloaders []peer.ID `json:"-"` // the devices that Downloading counts
}
