//go:build ignore

package main

import (
	"slices"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// The state and message of 16 compressions exactly fill the 32 ZMM registers, so that no
// register is spilled to memory.

const lanes = 16

// zmm lists all vector registers: first those of the state's words, then those of the
// message's.
var zmm = []VecPhysical{
	Z0, Z1, Z2, Z3, Z4, Z5, Z6, Z7, Z8, Z9, Z10, Z11, Z12, Z13, Z14, Z15,
	Z16, Z17, Z18, Z19, Z20, Z21, Z22, Z23, Z24, Z25, Z26, Z27, Z28, Z29, Z30, Z31,
}

func generateAVX512(k constants) {
	k.emitChunksFunc()
	k.emitParentsFunc()
}

func (k constants) emitChunksFunc() {
	TEXT("chunksAVX512", NOSPLIT, "func(cvs *[16][8]uint32, data *byte, counter uint64, lastLane, lastBlock, lastLen uint64)")
	Pragma("noescape")
	Doc("chunksAVX512 sets cvs to the chaining values of 16 neighboring chunks, starting with",
		"number counter. It reads 16 KiB of data. If bit i of lastLane is set, the",
		"chunk of lane i ends after lastLen bytes of block lastBlock. The rest of",
		"that block must be zero.")
	cvs := Load(Param("cvs"), GP64())
	data := Load(Param("data"), GP64())
	counter := Load(Param("counter"), GP64())
	lastLane := Load(Param("lastLane"), GP64())
	lastBlock := Load(Param("lastBlock"), GP64())
	lastLen := Load(Param("lastLen"), GP64())
	counters := AllocLocal(2 * 4 * lanes)
	short := AllocLocal(8 * 4 * lanes)

	Comment("The counter of each lane. A sum that is less than its summand has a carry.")
	VPBROADCASTD(counter.(GPVirtual).As32(), Z0)
	SHRQ(U8(32), counter)
	VPBROADCASTD(counter.(GPVirtual).As32(), Z1)
	VPADDD(k.lane, Z0, Z2)
	VPCMPUD(U8(1), Z0, Z2, K2)
	VPADDD_BCST(k.scalar.Offset(constOne), Z1, K2, Z1)
	VMOVDQU32(Z2, counters)
	VMOVDQU32(Z1, counters.Offset(4*lanes))

	KMOVW(lastLane.(GPVirtual).As32(), K1)
	k.loadIV(zmm[:8])
	flags := GP64()
	LEAQ(k.flags, flags)
	block := GP64()
	XORQ(block, block)

	ahead := GP64()
	LEAQ(Mem{Base: data, Disp: lanes * chunkSize}, ahead)

	Label("block")
	m, v := loadMessage(data, chunkSize)
	k.loadIV(v[8:12])
	VMOVDQU32(counters, v[12])
	VMOVDQU32(counters.Offset(4*lanes), v[13])
	VPBROADCASTD(k.scalar.Offset(constBlockSize), v[14])
	VPBROADCASTD(Mem{Base: flags, Index: block, Scale: 4}, v[15])
	CMPQ(block, lastBlock)
	JNE(LabelRef("compress"))
	VPBROADCASTD(lastLen.(GPVirtual).As32(), K1, v[14])
	VPORD_BCST(k.scalar.Offset(constFlagEnd), v[15], K1, v[15])

	Label("compress")
	Comment("Prefetch one chunk of the next stripe, in order. The processor does not prefetch in",
		"time by itself, because the loads form 16 parallel streams.")
	compress(v, m, func(i int) { PREFETCHT0(Mem{Base: ahead, Disp: i * blockSize}) })
	CMPQ(block, lastBlock)
	JNE(LabelRef("next"))
	Comment("Save the chaining value of the lane that ends here.")
	for i := range 8 {
		VMOVDQU32(zmm[i], short.Offset(4*lanes*i))
	}

	Label("next")
	ADDQ(U8(blockSize), data)
	ADDQ(U32(chunkSize), ahead)
	INCQ(block)
	CMPQ(block, U8(chunkSize/blockSize))
	JNE(LabelRef("block"))

	TESTQ(lastLane, lastLane)
	JEQ(LabelRef("store"))
	for i := range 8 {
		VMOVDQU32(short.Offset(4*lanes*i), K1, zmm[i])
	}
	Label("store")
	storeCVs(cvs)
	VZEROUPPER()
	RET()
}

func (k constants) emitParentsFunc() {
	TEXT("parentsAVX512", NOSPLIT, "func(cvs *[16][8]uint32, children *[32][8]uint32)")
	Pragma("noescape")
	Doc("parentsAVX512 sets cvs to the chaining values of 16 parents, computed from those of",
		"their children. cvs may be the first half of children.")
	cvs := Load(Param("cvs"), GP64())
	children := Load(Param("children"), GP64())
	k.loadIV(zmm[:8])
	m, v := loadMessage(children, blockSize)
	k.loadIV(v[8:12])
	VPXORD(v[12], v[12], v[12])
	VPXORD(v[13], v[13], v[13])
	VPBROADCASTD(k.scalar.Offset(constBlockSize), v[14])
	VPBROADCASTD(k.scalar.Offset(constFlagParent), v[15])
	compress(v, m, func(int) {})
	storeCVs(cvs)
	VZEROUPPER()
	RET()
}

func (k constants) loadIV(to []VecPhysical) {
	for i, z := range to {
		VPBROADCASTD(k.iv.Offset(4*i), z)
	}
}

// vector has the registers of 16 words of the state or of the message.
type vector [16]VecPhysical

// loadMessage loads the blocks at 16 addresses, stride bytes apart. It returns the
// registers of the message's words and those of the state. The first half of the state is
// in zmm[:8].
//
// It loads whole blocks and transposes them as a matrix of 16 rows: two steps within
// quarters of rows, then two steps between quarters. Gather instructions would need only
// one step but take twice the time.
func loadMessage(from Register, stride int) (message, state vector) {
	rows := vector(zmm[16:])
	for i, z := range rows {
		VMOVDQU32(Mem{Base: from, Disp: i * stride}, z)
	}
	spare := zmm[8]
	// both replaces rows a and b by the results of two instructions, low and high.
	both := func(a, b int, low, high func(ops ...Op)) {
		low(rows[b], rows[a], spare)
		high(rows[b], rows[a], rows[b])
		rows[a], spare = spare, rows[a]
	}
	for i := 0; i < lanes; i += 2 {
		both(i, i+1, VPUNPCKLDQ, VPUNPCKHDQ)
	}
	// Quarter L of row 4q now has words 4L and 4L+1 of rows 4q and 4q+1. Quarter L of row
	// 4q+1 has words 4L+2 and 4L+3. Rows 4q+2 and 4q+3 have the same words of rows 4q+2
	// and 4q+3.
	for q := 0; q < lanes; q += 4 {
		both(q, q+2, VPUNPCKLQDQ, VPUNPCKHQDQ)
		both(q+1, q+3, VPUNPCKLQDQ, VPUNPCKHQDQ)
	}
	// Quarter L of row 4q+place[i] now has word 4L+i of rows 4q to 4q+3.
	place := [4]int{0, 2, 1, 3}
	even := func(ops ...Op) { VSHUFI32X4(append([]Op{U8(0x88)}, ops...)...) }
	odd := func(ops ...Op) { VSHUFI32X4(append([]Op{U8(0xdd)}, ops...)...) }
	for i, p := range place {
		a, b, c, d := p, 4+p, 8+p, 12+p
		both(a, b, even, odd)
		both(c, d, even, odd)
		both(a, c, even, odd)
		both(b, d, even, odd)
		message[i], message[4+i], message[8+i], message[12+i] = rows[a], rows[b], rows[c], rows[d]
	}
	copy(state[:], zmm[:8])
	copy(state[8:], zmm[8:16])
	for i, z := range state {
		if slices.Contains(message[:], z) {
			state[i] = spare
		}
	}
	return message, state
}

// skew is the number of steps by which the second half of a round's mixing lags behind
// the first. A step is one operation on two columns or diagonals. Rotations can only use
// half of the processor's ports. With a skew of 2, the rotations of one half run in
// parallel with the additions of the other.
//
// It can't be more than 4, because a diagonal would overwrite words that a later column
// still needs.
const skew = 2

// compress sets the first half of v to the chaining values. Between the steps it calls
// the function meanwhile, 16 times in total, to interleave other instructions.
func compress(v, m vector, meanwhile func(i int)) {
	var steps [2][]func()
	// mix appends two quarters of a half round to steps[pair].
	mix := func(pair int, quarters []quarter) {
		step := func(op func(q quarter)) {
			steps[pair] = append(steps[pair], func() {
				for _, q := range quarters {
					op(q)
				}
			})
		}
		for word, rotations := range [2][2]uint64{{16, 12}, {8, 7}} {
			step(func(q quarter) { VPADDD(m[q.message[word]], v[q.a], v[q.a]) })
			step(func(q quarter) { VPADDD(v[q.b], v[q.a], v[q.a]) })
			step(func(q quarter) { VPXORD(v[q.a], v[q.d], v[q.d]) })
			step(func(q quarter) { VPRORD(U8(rotations[0]), v[q.d], v[q.d]) })
			step(func(q quarter) { VPADDD(v[q.d], v[q.c], v[q.c]) })
			step(func(q quarter) { VPXORD(v[q.c], v[q.b], v[q.b]) })
			step(func(q quarter) { VPRORD(U8(rotations[1]), v[q.b], v[q.b]) })
		}
	}
	for _, half := range halfRounds() {
		mix(0, half[:2])
		mix(1, half[2:])
	}
	spread := len(steps[0]) / lanes
	for i := range len(steps[0]) + skew {
		if i%spread == 0 && i/spread < lanes {
			meanwhile(i / spread)
		}
		if i < len(steps[0]) {
			steps[0][i]()
		}
		if i >= skew {
			steps[1][i-skew]()
		}
	}
	for i := range 8 {
		VPXORD(v[8+i], v[i], v[i])
	}
}

// storeCVs writes 16 chaining values to memory. Registers 0 to 7 have them word by word,
// so it transposes them.
func storeCVs(to Register) {
	rows, spare := vector(zmm[:16]), zmm[16]
	both := func(a, b int, low, high func(ops ...Op)) {
		low(rows[b], rows[a], spare)
		high(rows[b], rows[a], rows[b])
		rows[a], spare = spare, rows[a]
	}
	for half := 0; half < 8; half += 4 {
		both(half, half+1, VPUNPCKLDQ, VPUNPCKHDQ)
		both(half+2, half+3, VPUNPCKLDQ, VPUNPCKHDQ)
		both(half, half+2, VPUNPCKLQDQ, VPUNPCKHQDQ)
		both(half+1, half+3, VPUNPCKLQDQ, VPUNPCKHQDQ)
		// Quarter L of row place[i] has half a chaining value of lane 4L+i.
		for i, p := range [4]int{0, 2, 1, 3} {
			for quarter := range 4 {
				VEXTRACTI32X4(U8(quarter), rows[half+p], Mem{Base: to, Disp: 32*(4*quarter+i) + 4*half})
			}
		}
	}
}
