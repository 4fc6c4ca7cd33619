package mainline

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
	"testing/synctest"
)

func withFittingID(n node) node {
	masked := binary.BigEndian.Uint32(n.addr.Addr().AsSlice())&0x030f3fff | uint32(n.id[idLen-1])<<29
	sum := crc32.Checksum(binary.BigEndian.AppendUint32(nil, masked), crc32.MakeTable(crc32.Castagnoli))
	return node{string(binary.BigEndian.AppendUint32(nil, sum)) + n.id[4:], n.addr}
}

func TestChosenIDsDoNotEndALookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		target := newBoard([]byte("secret")).target()
		clear(w.silent)
		honest := w.nodes[:40]
		chosen := w.nodes[40:][:closest]
		for i := range honest {
			honest[i] = withFittingID(honest[i])
		}
		for i := range chosen {
			chosen[i].id = target[:idLen-1] + string(rune(i))
		}
		honest = slices.SortedFunc(slices.Values(honest), func(a, b node) int { return cmp.Compare(a.distanceTo(target), b.distanceTo(target)) })
		w.alter = func(from node, query, message dict) { // each honest node knows only the next ones
			named := chosen
			if at := slices.Index(honest, from); query["q"] == "find_node" {
				named = slices.Concat(chosen, honest[len(honest)-1:])
			} else if at >= 0 {
				named = honest[max(0, at-closest):at]
			}
			field[dict](message, "r")["nodes"] = encodeNodes(named)
		}
		var polled []node
		for _, holder := range w.addHome(1, "").lookUp(t.Context(), target).holders {
			polled = append(polled, holder.from)
		}
		for i, n := range honest[:closest/2] {
			if at := slices.Index(polled, n); at != 3*i {
				t.Errorf("honest node %d has the place %d among the holders, want every third place for one", i, at)
			}
		}
	})
}
