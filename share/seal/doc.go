// Package seal encrypts a file or a directory, so that other peers can store, verify and repair it without
// reading it. It does not know the network, the disk or groups.
//
// A sealed content of format 1 is a directory with two files. Sealed offers use the same file data.
//
//	keys   an age file with the [Head]: the name, the content ID and the key of data; its readers can open it
//	data   the plain bytes, padded and encrypted in segments; see [Writer]
//
// One sealed segment has the length of a chunk group, so that a part of the plain bytes needs only the chunk
// groups that contain it.
//
// To seal and to open a file:
//
//	head, err := seal.WriteFile(data, size, file)
//	head.Name, head.Made, head.Readers = name, now, readers
//	err = head.Seal(keys, nameKey, recipients)
//
//	head, err := seal.OpenHead(keys, identity)
//	plain, err := head.Open(data, dataSize)
//	err = seal.Copy(file, io.NewSectionReader(plain, 0, head.Size), head.Size, head.ID)
//
// A directory is written by [WriteDir] and read through [Head.Files]. A [Recovery] key opens everything that
// its owner has sealed. cli/manual/protocols-offers.md describes the format.
//
// New versions of pins have format 2, in which packs take the place of data. This package has only their [Head]; see
// share/internal/system/packs.
package seal
