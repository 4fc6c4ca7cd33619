package household

import (
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	movedAlbum  = outerFolder + "/Wedding"
	albumSecret = "bills" // the folder that Ann excludes from her album
)

// moveAndEndShare moves a share with --exclude into the outer share, or renames it there. Ann then ends it, and restarts her
// device. It is the last step of a history, because the restart ends all links.
func (n *nest) moveAndEndShare() {
	album := pick(n.world, []string{"Album", outerFolder + "/Album"})
	n.addAlbum(album)
	n.addFolder(outerFolder)

	n.story.tell("ann moves %s to %s", album, movedAlbum)
	n.must(os.Rename(filepath.Join(n.ann.dir, album), filepath.Join(n.ann.dir, movedAlbum)))
	n.collectNewVersion(movedAlbum+"/cake.txt", wholeScanTime)

	n.removeFolder(album)
	n.story.tell("ann switches her device off, saves a file, and starts it again")
	n.ann.switchOff()
	n.writeFile(n.ann, movedAlbum+"/dance.txt")
	n.wake(n.ann)
	time.Sleep(settleTime)
	n.collectNewVersion(movedAlbum+"/dance.txt", time.Minute)
}

func (n *nest) addAlbum(album string) {
	secret := album + "/" + albumSecret
	bill := secret + "/rings.txt"
	n.writeFile(n.ann, album+"/cake.txt")
	n.writeFile(n.ann, bill)

	n.shares[album] = &nestShare{excluded: map[content]string{n.ann.readFiles()[bill]: albumSecret}}
	n.typeFor(album, "add", "--exclude", secret)
}

// collectNewVersion waits for the watch of the outer share, or else adds it again. The share must then have a new file.
func (n *nest) collectNewVersion(newFile string, wait time.Duration) {
	if slices.Contains(n.findShare(outerFolder).command.args, "--watch") {
		time.Sleep(wait)
	} else {
		n.addFolder(outerFolder)
	}

	outer := n.findShare(outerFolder)
	outer.due[n.ann.readFiles()[newFile]] = true
	n.bar(outer)
	n.collect(outer)
}
