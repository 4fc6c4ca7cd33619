// Package wires names the simulated networks of node/nodetest/wires for the household.
package wires

import "github.com/p2pshare/p2pshare/node/nodetest/wires"

// Internet connects networks.
type Internet = wires.Internet

// Network is a local network.
type Network = wires.Network

// Machine is a computer with one network interface.
type Machine = wires.Machine
