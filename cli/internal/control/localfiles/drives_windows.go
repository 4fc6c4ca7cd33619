package localfiles

import "golang.org/x/sys/windows"

// listDrives returns the roots of the drives that have a letter.
func listDrives(string) (roots []string) {
	letters, _ := windows.GetLogicalDrives() // 0 after an error
	for i := range 26 {
		if letters&(1<<i) != 0 {
			roots = append(roots, string(rune('A'+i))+`:\`)
		}
	}
	return roots
}
