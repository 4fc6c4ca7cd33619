// Package reach is the floor that answers: how does a connection get through, and stay alive?
// It imports the floors discovery, streams and self.
// Begin with punch for routers, and with relay for the way around them.
package reach
