package download

import "os"

// reportTarget tells the caller that the download may leave partial files beside or inside its target. Call it only when the
// download may use the target, because the caller may delete all partial files there.
func (d *Download) reportTarget(at target) {
	if d.options.Saving != nil {
		d.options.Saving(at.typed)
	}
}

// reportFileTarget calls reportTarget unless a file can't be saved at the target.
func (d *Download) reportFileTarget(at target, mayReplace bool) {
	if info, err := os.Lstat(at.path); err != nil || (mayReplace && !info.IsDir()) {
		d.reportTarget(at)
	}
}
