// Package wire encodes and decodes the messages between peers: the JSON lines of /p2pshare/meta/1 and the
// binary frames of /p2pshare/data/1. cli/manual/protocols.md describes both for other implementations. The
// length of received messages is limited before reading, and their fields are validated before use. The
// package does not open streams or answer requests.
//
// Only add new ops, frame types and error codes; never change existing ones.
package wire
