// Package reader reads contents that may still be on other peers. A [Reader] (reader.go) reads one content at
// any position, and an [FS] (fs.go) presents a directory as an fs.FS. [Opener] opens both, after package
// resolve has found the content that a name or link means. Begin with open.go.
//
// Data that is not on this machine is downloaded when it is read. All readers of a content share one session
// (session.go), which keeps the sources and reads ahead. Downloaded chunk groups are stored in a cache on the
// disk (cache.go, cached.go), and also served to other peers from there. The files of a directory that is being copied
// share their sources (dircopy.go), and its small ones come in batches and stay in memory (smallfiles.go). Sealed contents
// (sealed.go, packs.go) are decrypted in memory. The package does not save files for the user: package saving does.
package reader
