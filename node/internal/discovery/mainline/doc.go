// Package mainline lets peers that share a secret meet through BitTorrent's Mainline DHT, also if both are behind NATs.
//
// The secret gives the keys of a board: a signed, encrypted item that eight nodes of the DHT store (BEP 44). The host
// puts its card there, with the address at which the nodes see it. A guest reads that card, opens its own NAT towards the
// host, and adds its card. Then the host dials. The protocol pages of the manual have the formats.
//
//	meeting.go   these steps; begin here
//	board.go     the keys, and the cards on a board
//	lookup.go    finds the nodes that store a board
//	holders.go   reads the board at these nodes, and writes it until they confirm it
//	outside.go   the address at which the nodes see this peer
//	routers.go   counts the own routers, so that a knock passes these and no more
//	guess.go     guesses the port of a strict NAT, after the dials have failed
//	client.go    a read-only node (BEP 43) that remembers other nodes
//	krpc.go      the messages; bencode.go has their encoding
//	socket.go    shares QUIC's socket, because only its mapping in the NAT is of use
package mainline
