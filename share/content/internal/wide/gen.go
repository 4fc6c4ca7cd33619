//go:build ignore

// Gen writes the assembly of all kernels. Run it with "go generate", which uses the
// dependencies in .tools.mod, so that the module itself does not depend on avo. Avo does
// not know ARM, so gen_neon.go writes text.
//
// All kernels have the same structure. A vector register has one word of the state of
// each lane, so that a round is the scalar algorithm with each operation applied to all
// lanes at once. Blocks are transposed when they are loaded, and chaining values when
// they are stored.
//
// Source: O'Connor, Aumasson, Neves, Wilcox-O'Hearn, "BLAKE3", §2.2 (compression), §5.3
// (parallel hashing).
package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
)

const (
	blockSize  = 64
	chunkSize  = 1024
	flagStart  = 1
	flagEnd    = 2
	flagParent = 4
)

var iv = [8]uint32{0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A, 0x510E527F, 0x9B05688C, 0x1F83D9AB, 0x5BE0CD19}

func main() {
	Package("github.com/p2pshare/p2pshare/share/content/internal/wide")
	ConstraintExpr("!purego")
	k := constants{
		iv:     declareWords("iv", iv[:]...),
		scalar: declareWords("scalar", blockSize, flagEnd, flagParent, 1),
		lane:   declareWords("lane", 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15),
		flags:  declareWords("flags", flagStart, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, flagEnd),
	}
	generateAVX512(k)
	generateAVX2(k)
	Generate()
	generateNEON("wide_arm64.s")
}

// constants are the addresses of the read-only data of both kernels for AMD64.
type constants struct {
	iv     Mem
	scalar Mem // four single words at the offsets below
	lane   Mem // lane numbers 0 to 15
	flags  Mem // flags for each block of a chunk
}

// Offsets of the words in constants.scalar.
const (
	constBlockSize = 4 * iota
	constFlagEnd
	constFlagParent
	constOne
)

// declareWords declares read-only data.
func declareWords(name string, values ...uint32) Mem {
	m := GLOBL(name, RODATA|NOPTR)
	for i, v := range values {
		DATA(4*i, U32(v))
	}
	return m
}

// A quarter is one call of BLAKE3's function G: the indexes of its four words of the
// state, and of its two words of the message.
type quarter struct {
	a, b, c, d int
	message    [2]int
}

// halfRounds returns the 14 half rounds of a compression: the columns and the diagonals of
// each of the seven rounds. The quarters of a half round are independent of each other.
//
// The word b is the last result of a quarter. The first two diagonals need it from the
// first two columns only, and the last two from the last two, so that a kernel can begin
// with the former before it has finished the latter.
func halfRounds() (halves [][4]quarter) {
	permutation := [16]int{2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8}
	m := [16]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}
	for range 7 {
		var columns, diagonals [4]quarter
		for i := range 4 {
			columns[i] = quarter{i, 4 + i, 8 + i, 12 + i, [2]int{m[2*i], m[2*i+1]}}
			diagonals[(i+1)%4] = quarter{i, 4 + (i+1)%4, 8 + (i+2)%4, 12 + (i+3)%4, [2]int{m[8+2*i], m[9+2*i]}}
		}
		halves = append(halves, columns, diagonals)
		var next [16]int
		for i, from := range permutation {
			next[i] = m[from]
		}
		m = next
	}
	return halves
}
