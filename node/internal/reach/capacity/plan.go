// Package capacity decides how many devices a bootstrap peer serves, and divides that room among networks. It does not know
// what the devices ask for.
//
// One number, the connections that fit into the memory and the descriptors of the process, sets all limits. Begin with
// Plan in this file. machine.go reads what the process may use, and callers.go admits connections.
package capacity

const (
	// baseMemory is what a bootstrap peer needs without devices, with room for a rush of handshakes.
	baseMemory = 64 << 20
	// connMemory is what a connected device costs in heap and stacks, with enough garbage to keep collections rare.
	connMemory = 128 << 10
	// spareMin is well above the 80 connections that the two DHTs may protect from trimming.
	spareMin = 200
	connsMin = 2 * spareMin
)

// Plan is how many inbound connections a bootstrap peer accepts.
type Plan int

// PlanFor returns the plan for a process that may use this many bytes and descriptors.
func PlanFor(memory, descriptors int64) Plan {
	byMemory := (GoMemory(memory) - baseMemory) / connMemory
	byDescriptors := descriptors / 4 * 3 // the others are for files and outbound connections
	return Plan(min(max(byMemory, connsMin), byDescriptors))
}

// GoMemory returns how much of a process's memory Go may manage. The rest is for sockets and the program's code.
func GoMemory(memory int64) int64 { return memory / 5 * 4 }

// Places returns how many devices can be reached through the relay.
func (p Plan) Places() int { return int(p) - p.spare() }

// TrimAt returns the number of connections at which those of devices without a place are closed, so that new callers get in.
func (p Plan) TrimAt() int { return p.Places() + p.spare()/2 }

// TrimTo returns how many devices without a place stay connected then.
func (p Plan) TrimTo() int { return p.spare() / 4 }

// spare returns the number of connections for devices without a place, which may still search and download.
func (p Plan) spare() int { return min(max(int(p)/7, spareMin), int(p)/2) }
