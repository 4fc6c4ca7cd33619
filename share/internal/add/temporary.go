package add

import "path"

// temporary matches the names of files that Word, LibreOffice and vim create while a document is open.
var temporary = []string{"~$*", "~WR[DL]*.tmp", ".~lock.*#", ".*.sw[op]"}

// isEditorTempFile reports whether a watched directory leaves out a file, because it disappears when the user closes a
// document.
func isEditorTempFile(local string) bool {
	for _, pattern := range temporary {
		if ok, err := path.Match(pattern, path.Base(local)); ok && err == nil {
			return true
		}
	}
	return false
}
