// Package fetch downloads content from several sources at the same time and verifies it.
//
//	sources*.go      a [SourceSet] is the set of sources for one download; it searches for
//	                 peers, dials them, and drops those that send wrong data; package
//	                 claims decides when a peer is dialled again, or given up;
//	                 [SourceOptions] decides which sources it may use
//	fetch.go         a [Fetch] downloads one file or listing from its SourceSet into a [Sink];
//	                 an [Engine] has the common state of all downloads of this peer
//	remote*.go       another peer as a [Source]; remote_lanes.go has the set of its
//	                 connections, and lane*.go one connection
//	mirror.go        an HTTP server as a [Source]; package webfile sends the requests
//	prove.go         gets the size and the outboard (hash tree) before the download
//	picker           decides which source is asked for which chunk groups
//	drive.go         sends these requests until the content is complete
//	width.go         decides how many connections to open to a peer
//	remote_stuck.go  replaces QUIC connections that stall when the path's MTU shrinks
//	swarm*.go        gets data from other downloading peers, as a source advises
//	progress.go      tells the sources how far the download is
//	transfer.go      a [Transfer] is content that is partly on this machine; other peers
//	                 can already download it
//	copy.go          lets other downloads of this peer copy from a Transfer
//	small*.go        a [SmallFetch] downloads many small files of a directory at a time
//	recipes.go       what package recipe needs to download only the changes in a file
//	limit.go         a [Limiter] limits the transfer rate
//
// A Sink only receives data that was verified against the content ID.
//
// In a swarm, each source has a role (swarm_role.go). A source is incomplete once it has lacked something.
//
//	role              when                                 data comes    polled for
//	rolePlain         no swarm stream, or no holder is     on request    groups and peers
//	                  reached, or incomplete and silent
//	roleSilentGuide   it has named no holder yet           on request    groups
//	roleGuide         all its holders are reached          by advice     nothing
//	rolePartialGuide  it is incomplete, or only some of    by advice     groups and peers
//	                  its holders are reached
//	roleHolder        it is incomplete, and a complete     by that       nothing
//	                  guide has named it                   guide's advice
//
// When a swarm stream ends, its source becomes plain, and so do its holders.
//
// The package does not know shares or target paths. Start reading at Fetch.Run.
//
// Some exported names are only used by tests in package share: SourceSetOf, NewRemote and OpenBulkConns, for downloads
// over pipes with a fake clock, and the constants BulkLanes, BusyRetry, DialMax, HintsOfOneMax, RequestWrite
// and TriedMax.
package fetch
