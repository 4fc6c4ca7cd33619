package access

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestFolderLeavesOutOnlyWhatIsRestricted(t *testing.T) {
	const me, bob, cat = peer.ID("me"), peer.ID("bob"), peer.ID("cat")
	home := report.Bounds{Area: report.Area{Networks: "router=home"}}
	school := report.Bounds{Area: report.Area{Networks: "router=school"}}
	forAnHour := report.Scope{Bounds: report.Bounds{Until: time.Now().Add(time.Hour)}}
	folders := map[string]Folder{
		"public":  {Bounds: home},
		"local":   {Audience: report.Scope{LANOnly: true}, Bounds: home},
		"bob":     {Audience: report.Scope{To: bob}},
		"sent":    {Audience: report.Scope{Unlisted: true}, IsTransfer: true},
		"watched": {Audience: report.Scope{To: cat}, IsRefresh: true, IsAutomatic: true},
	}
	for _, c := range []struct {
		entry     string
		cause     catalog.Cause
		scope     report.Scope
		leftOutOf string
	}{
		{"a share of another network", catalog.CauseUser, report.Scope{Bounds: school}, ""},
		{"a share for Bob", catalog.CauseUser, report.Scope{To: bob}, "public local sent watched"},
		{"a share for an hour", catalog.CauseUser, forAnHour, "public local bob sent watched"},
		{"a share for this network only", catalog.CauseUser, report.Scope{LANOnly: true, Bounds: home}, "public bob sent watched"},
		{"a share for another network only", catalog.CauseUser, report.Scope{LANOnly: true, Bounds: school}, "public local bob sent watched"},
		{"a download from another network", catalog.CauseDownload, report.Scope{Bounds: school}, ""},
		{"a download for an hour", catalog.CauseDownload, forAnHour, "watched"},
		{"a private download", catalog.CauseDownload, report.Scope{To: me}, "public local watched"},
		{"an entry that was left out", catalog.CauseLeftOut, report.Scope{}, "watched"},
	} {
		for name, folder := range folders {
			got := folder.LeavesOut(catalog.Restriction{Scope: c.scope, Cause: c.cause}, c.scope.To == me)
			if want := strings.Contains(c.leftOutOf, name); got != want {
				t.Errorf("the folder %q leaves out %s: %v, want %v", name, c.entry, got, want)
			}
		}
	}
}
