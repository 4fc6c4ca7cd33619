// Package compression compresses pieces of files with zstd while the line between two peers is the bottleneck. It
// does not know streams, requests or content IDs.
//
// The line is the bottleneck if both peers mostly wait for it, and each peer can only see that for itself:
//
//   - The receiver's [Gauge] measures how long each piece takes from its first byte to its last. Pauses between
//     pieces do not count, so a slow sender does not look like a slow line. The receiver sends the resulting [Rate]
//     with each request. The sender could not measure this rate, because its socket buffers accept the first
//     megabytes at once, even on a slow line.
//   - The [Sender] chooses a level for this rate. It stops compressing if its own work takes longer than
//     the line would need for the uncompressed data.
//
// A piece is a chunk group, or the frames of several small files. Each is compressed alone, so that its size on the wire depends on no other piece. A [Decoder] restores it.
//
// Begin with Sender.Shrink.
package compression
