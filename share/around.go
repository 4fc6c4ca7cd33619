package share

// FoldersServing returns the paths of the shared directories from which other peers can get the file or directory at path.
func (l *Library) FoldersServing(path string) ([]string, error) {
	return returnResultIfOpen(l, func() ([]string, error) { return l.access.ListFoldersServing(path) })
}
