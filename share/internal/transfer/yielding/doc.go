// Package yielding keeps uploads from filling the queue of a router, which would delay everybody else on the line.
//
// The receiver confirms what it has read, and when. From that the sender knows how long its data has waited on the way,
// and limits how much may be unconfirmed. The idea is that of LEDBAT (RFC 6817), but the limit lies above TCP or QUIC, and
// needs nothing from the operating system.
//
//	window.go   a [Window] turns delays into that limit; it has no clock and no socket
//	line.go     what it has learned about the line: the delay without a queue, and the best rate
//	short.go    whether it shares a router whose queue is too short for its usual target
//	stream.go   a [Stream] writes within its part of a Window
//	paths.go    [Paths] has a Window for each receiver, so that false confirmations affect no other one
package yielding
