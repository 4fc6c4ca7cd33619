//go:build ignore

package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// The state of eight compressions fills the 16 YMM registers. The message is in memory,
// where additions read it without an extra instruction. AVX2 cannot rotate by 12 or 7
// bits without a further register. During each of these rotations, and until its next
// use, one word of the state is therefore in memory.

var ymm = [16]VecPhysical{Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7, Y8, Y9, Y10, Y11, Y12, Y13, Y14, Y15}

const ymmSize = 32

// avx2 has the addresses of the constants and of the variables in memory.
type avx2 struct {
	constants
	laneBit           Mem // 1<<lane
	rotate16, rotate8 Mem // indexes of bytes for VPSHUFB

	message  Mem // the 16 words of the message
	chaining Mem // the 8 words of the chaining values
	parked   Mem // the word of the state that has no register
}

func generateAVX2(common constants) {
	// rotation returns where each byte comes from if words are rotated right by some bytes.
	rotation := func(bytes int) (indexes []uint32) {
		for word := range 8 {
			var w uint32
			for b := range 4 {
				w |= uint32(word%4*4+(b+bytes)%4) << (8 * b)
			}
			indexes = append(indexes, w)
		}
		return indexes
	}
	k := avx2{
		constants: common,
		laneBit:   declareWords("laneBit", 1, 2, 4, 8, 16, 32, 64, 128),
		rotate16:  declareWords("rotate16", rotation(2)...),
		rotate8:   declareWords("rotate8", rotation(1)...),
	}
	k.emitChunksFunc()
	k.emitParentsFunc()
}

// reserveStackVectors reserves memory for count registers on the stack, aligned to their size.
func reserveStackVectors(count int) Mem {
	frame := AllocLocal((count + 1) * ymmSize)
	base := GP64()
	LEAQ(frame.Offset(ymmSize-1), base)
	ANDQ(I8(-ymmSize), base)
	return Mem{Base: base}
}

func (k avx2) emitChunksFunc() {
	TEXT("chunksAVX2", 0, "func(cvs *[8][8]uint32, data *byte, counter uint64, lastLane, lastBlock, lastLen uint64)")
	Pragma("noescape")
	Doc("chunksAVX2 is chunksAVX512 for 8 chunks. It reads 8 KiB of data.")
	cvs := Load(Param("cvs"), GP64())
	data := Load(Param("data"), GP64())
	counter := Load(Param("counter"), GP64())
	lastBlock := Load(Param("lastBlock"), GP64())
	memory := reserveStackVectors(16 + 8 + 1 + 8 + 5)
	next := func(count int) Mem {
		m := memory
		memory = memory.Offset(count * ymmSize)
		return m
	}
	k.message, k.chaining, k.parked = next(16), next(8), next(1)
	short := next(8)
	counterLow, counterHigh, last, lastLen := next(1), next(1), next(1), next(1)

	Comment("The counter of each lane. A sum that is less than its summand has a carry. Without the",
		"highest bit, signed numbers compare like unsigned ones.")
	broadcast := func(from Register, to VecPhysical) {
		VMOVQ(from, to.AsX())
		VPBROADCASTD(to.AsX(), to)
	}
	broadcast(counter, Y0)
	SHRQ(U8(32), counter)
	broadcast(counter, Y1)
	VPADDD(k.lane, Y0, Y2)
	VMOVDQU(Y2, counterLow)
	VPCMPEQD(Y3, Y3, Y3)
	VPSLLD(U8(31), Y3, Y3)
	VPXOR(Y3, Y0, Y0)
	VPXOR(Y3, Y2, Y2)
	VPCMPGTD(Y2, Y0, Y0)
	VPSUBD(Y0, Y1, Y1)
	VMOVDQU(Y1, counterHigh)

	Comment("All bits of the last lane are set in last.")
	lastLane := Load(Param("lastLane"), GP64())
	broadcast(lastLane, Y0)
	VPAND(k.laneBit, Y0, Y0)
	VPCMPEQD(k.laneBit, Y0, Y0)
	VMOVDQU(Y0, last)
	broadcast(Load(Param("lastLen"), GP64()), Y1)
	VPBROADCASTD(k.scalar.Offset(constBlockSize), Y2)
	VPBLENDVB(Y0, Y1, Y2, Y1)
	VMOVDQU(Y1, lastLen)

	k.initChainingValues()
	flags := GP64()
	LEAQ(k.flags, flags)
	block := GP64()
	XORQ(block, block)

	ahead := GP64()
	LEAQ(Mem{Base: data, Disp: 8 * chunkSize}, ahead)

	Label("block")
	k.loadMessage(data, chunkSize)
	VMOVDQU(counterLow, Y12)
	VMOVDQU(counterHigh, Y13)
	VPBROADCASTD(k.scalar.Offset(constBlockSize), Y14)
	VPBROADCASTD(Mem{Base: flags, Index: block, Scale: 4}, Y15)
	CMPQ(block, lastBlock)
	JNE(LabelRef("compress"))
	VMOVDQU(lastLen, Y14)
	VPBROADCASTD(k.scalar.Offset(constFlagEnd), Y0)
	VPAND(last, Y0, Y0)
	VPOR(Y0, Y15, Y15)

	Label("compress")
	Comment("Prefetch a sixteenth of the next 8 chunks, for the same reason as in chunksAVX512.")
	k.compress(func(half int) {
		if half < 8 {
			PREFETCHT0(Mem{Base: ahead, Disp: half * blockSize})
		}
	})
	CMPQ(block, lastBlock)
	JNE(LabelRef("next"))
	Comment("Save the chaining value of the lane that ends here.")
	for i := range 8 {
		VMOVDQU(k.chaining.Offset(i*ymmSize), Y0)
		VMOVDQU(Y0, short.Offset(i*ymmSize))
	}

	Label("next")
	ADDQ(U8(blockSize), data)
	ADDQ(U32(8*blockSize), ahead)
	INCQ(block)
	CMPQ(block, U8(chunkSize/blockSize))
	JNE(LabelRef("block"))

	TESTQ(lastLane, lastLane)
	JEQ(LabelRef("store"))
	VMOVDQU(last, Y0)
	for i := range 8 {
		VMOVDQU(k.chaining.Offset(i*ymmSize), Y1)
		VPBLENDVB(Y0, short.Offset(i*ymmSize), Y1, Y1)
		VMOVDQU(Y1, k.chaining.Offset(i*ymmSize))
	}
	Label("store")
	k.storeCVs(cvs)
	VZEROUPPER()
	RET()
}

func (k avx2) emitParentsFunc() {
	TEXT("parentsAVX2", 0, "func(cvs *[8][8]uint32, children *[16][8]uint32)")
	Pragma("noescape")
	Doc("parentsAVX2 is parentsAVX512 for 8 parents.")
	cvs := Load(Param("cvs"), GP64())
	children := Load(Param("children"), GP64())
	k.message = reserveStackVectors(16 + 8 + 1)
	k.chaining = k.message.Offset(16 * ymmSize)
	k.parked = k.chaining.Offset(8 * ymmSize)
	k.initChainingValues()
	k.loadMessage(children, blockSize)
	VPXOR(Y12, Y12, Y12)
	VPXOR(Y13, Y13, Y13)
	VPBROADCASTD(k.scalar.Offset(constBlockSize), Y14)
	VPBROADCASTD(k.scalar.Offset(constFlagParent), Y15)
	k.compress(func(int) {})
	k.storeCVs(cvs)
	VZEROUPPER()
	RET()
}

// initChainingValues sets the chaining values to those before the first block.
func (k avx2) initChainingValues() {
	for i := range 8 {
		VPBROADCASTD(k.iv.Offset(4*i), Y0)
		VMOVDQU(Y0, k.chaining.Offset(i*ymmSize))
	}
}

// loadMessage loads the blocks at 8 addresses, stride bytes apart, and stores their words
// in k.message. Each step transposes 4 words of all blocks. The halves of the registers
// have the words of lanes 0 to 3 and of lanes 4 to 7.
func (k avx2) loadMessage(from Register, stride int) {
	for word := 0; word < 16; word += 4 {
		for i := range 4 {
			at := Mem{Base: from, Disp: i*stride + 4*word}
			VMOVDQU(at, ymm[i].AsX())
			VINSERTI128(U8(1), at.Offset(4*stride), ymm[i], ymm[i])
		}
		for i, y := range transpose4() {
			VMOVDQU(y, k.message.Offset((word+i)*ymmSize))
		}
	}
}

// transpose4 transposes both halves of the registers 0 to 3 as matrixes of four rows. It
// returns the registers of the results.
func transpose4() [4]VecPhysical {
	VPUNPCKLDQ(Y1, Y0, Y4)
	VPUNPCKHDQ(Y1, Y0, Y5)
	VPUNPCKLDQ(Y3, Y2, Y6)
	VPUNPCKHDQ(Y3, Y2, Y7)
	VPUNPCKLQDQ(Y6, Y4, Y0)
	VPUNPCKHQDQ(Y6, Y4, Y1)
	VPUNPCKLQDQ(Y7, Y5, Y2)
	VPUNPCKHQDQ(Y7, Y5, Y3)
	return [4]VecPhysical{Y0, Y1, Y2, Y3}
}

// compress replaces the chaining values in memory. The caller sets the registers 12 to 15
// to the last words of the state: the counter, the length of the block, and the flags.
// The function before may add instructions before each of the 14 half rounds.
func (k avx2) compress(before func(half int)) {
	for i := range 8 {
		VMOVDQU(k.chaining.Offset(i*ymmSize), ymm[i])
	}
	for i := range 4 {
		VPBROADCASTD(k.iv.Offset(4*i), ymm[8+i])
	}
	v, parked := ymm, -1 // the register of each word, and the word that has none
	var spare VecPhysical
	for i, half := range halfRounds() {
		before(i)
		for word, rotate := range [2]struct {
			bytes Mem
			bits  uint64
		}{{k.rotate16, 12}, {k.rotate8, 7}} {
			for _, q := range half {
				VPADDD(k.message.Offset(q.message[word]*ymmSize), v[q.a], v[q.a])
			}
			for _, q := range half {
				VPADDD(v[q.b], v[q.a], v[q.a])
			}
			for _, q := range half {
				VPXOR(v[q.a], v[q.d], v[q.d])
			}
			for _, q := range half {
				VPSHUFB(rotate.bytes, v[q.d], v[q.d])
			}
			for _, q := range half {
				if q.c == parked {
					v[q.c] = spare
					VPADDD(k.parked, v[q.d], v[q.c])
				} else {
					VPADDD(v[q.d], v[q.c], v[q.c])
				}
			}
			for _, q := range half {
				VPXOR(v[q.c], v[q.b], v[q.b])
			}
			parked = half[3].c
			spare = v[parked]
			VMOVDQU(spare, k.parked)
			for _, q := range half {
				VPSRLD(U8(rotate.bits), v[q.b], spare)
				VPSLLD(U8(32-rotate.bits), v[q.b], v[q.b])
				VPOR(spare, v[q.b], v[q.b])
			}
		}
	}
	for i := range 8 {
		if 8+i == parked {
			VPXOR(k.parked, v[i], v[i])
		} else {
			VPXOR(v[8+i], v[i], v[i])
		}
		VMOVDQU(v[i], k.chaining.Offset(i*ymmSize))
	}
}

// storeCVs writes the 8 chaining values to memory, after transposing them.
func (k avx2) storeCVs(to Register) {
	for half := 0; half < 8; half += 4 {
		for i := range 4 {
			VMOVDQU(k.chaining.Offset((half+i)*ymmSize), ymm[i])
		}
		for lane, y := range transpose4() {
			at := Mem{Base: to, Disp: 32*lane + 4*half}
			VMOVDQU(y.AsX(), at)
			VEXTRACTI128(U8(1), y, at.Offset(4*32))
		}
	}
}
