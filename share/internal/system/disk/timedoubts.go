package disk

import "sync"

// TimeDoubts knows on which disks a backup must read each file. The zero value is ready, and safe for concurrent use.
type TimeDoubts struct {
	isRemote sync.Map // by device number
}

// MayHideEdit reports whether the file at path may have changed although it still has the identity now. Programs can restore the times
// on some disks, and a server may only copy the mtime into the ctime, as Samba and rclone do.
func (d *TimeDoubts) MayHideEdit(path string, now Identity) bool {
	return now.Settable() || (!now.IsProof() && d.isOnServer(path, now.Dev))
}

func (d *TimeDoubts) isOnServer(path string, device uint64) bool {
	isRemote, ok := d.isRemote.Load(device)
	if !ok {
		isRemote, _ = d.isRemote.LoadOrStore(device, IsRemote(path))
	}
	return isRemote.(bool)
}
