package household

import (
	"path"
	"time"
)

// A download restricts only the files that it writes. So the files that a person has made stay free to be shared.

// getOwnFolderBack makes a neighbor return a person's folder privately, with one more photo. The person then shares the folder
// around it.
func (w *world) getOwnFolderBack(d *device) bool {
	other := w.pickOther(d)
	if other.place != d.place || other.network != d.network || d.hasLeftClosedNetwork {
		return false
	}

	shelf := w.chooseNewName("Shelf")
	album := w.chooseNewName("Holiday")
	own := path.Join(shelf, album, "mine.jpg")
	w.story.tell("%s saves %s; %s copies it into %s, and saves more.jpg there", d.name, own, other.name, album)
	w.writeFile(d, own)
	w.writeContent(other, path.Join(album, "mine.jpg"), w.check.disks[d].files[own])
	w.writeFile(other, path.Join(album, "more.jpg"))

	w.runScript(other, "add", album, "--to", w.readID(d))
	w.pause(time.Second)
	w.runScript(d, "get", album, "-o", shelf+"/")
	w.runScript(d, "add", shelf) // checkLeftOut judges it
	return true
}

// noteOwnFolders records the folders around a new file that the person has created by saving it.
func (d *disk) noteOwnFolders(name string) {
	for folder := path.Dir(name); folder != "." && len(d.files.below(folder)) == 0; folder = path.Dir(folder) {
		d.ownFolders[folder] = true
	}
}

// hasOwnFileInOwnFolder reports whether an entry is a folder that the person has created, and that still has a file of theirs.
func (d *disk) hasOwnFileInOwnFolder(entry string) bool {
	return d.ownFolders[entry] && len(d.made.below(entry)) > 0
}
