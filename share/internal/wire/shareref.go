package wire

// ShareRef names the share that a download is for. The peers that name the same share may learn of each other. All fields are
// untrusted.
type ShareRef struct {
	// ID is the content ID of the share or pin. For a file in a directory, it is that of the directory.
	ID string `json:"id,omitempty"`
	// Name tells shares with equal content apart. It is empty for a pin.
	Name string `json:"name,omitempty"`
	// Folder is the ID of a synced folder. The other fields are then empty.
	Folder string `json:"folder,omitempty"`
}
