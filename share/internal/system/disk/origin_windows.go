package disk

import (
	"os"

	"golang.org/x/sys/windows"
)

// MarkForeign marks a file as coming from the internet, as browsers do. SmartScreen then checks a program before it starts,
// and Office opens a document in its protected view. The mark changes the modification time. MarkForeign ignores errors,
// because FAT and some network disks can't store the mark.
//
// Source: [MS-FSCC] 5.6.1, "Zone.Identifier Stream Name".
func MarkForeign(f *os.File) {
	if _, flags, err := readVolumeInfo(f); err == nil && flags&windows.FILE_NAMED_STREAMS != 0 {
		os.WriteFile(f.Name()+":Zone.Identifier", []byte("[ZoneTransfer]\r\nZoneId=3\r\n"), 0o666)
	}
}
