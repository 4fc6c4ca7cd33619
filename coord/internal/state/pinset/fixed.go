package pinset

import (
	"math/bits"
)

// The plan uses fixed-point fractions. Floating-point results can differ between machines (fused
// multiply-add, assembly versions of exp and log), but all members must compute the same plan. The constant
// one represents 1.
const (
	fractionBits = 32
	one          = 1 << fractionBits
)

// mulDiv returns a*b/c, rounded down. c must not be less than the smaller of a and b.
func mulDiv(a, b, c uint64) uint64 {
	if c == 0 {
		return 0
	}
	hi, lo := bits.Mul64(a, b)
	q, _ := bits.Div64(hi, lo, c)
	return q
}

// mulHigh returns a*b/2^64, rounded down.
func mulHigh(a, b uint64) uint64 {
	hi, _ := bits.Mul64(a, b)
	return hi
}

// mulFractions returns the product of two fractions up to one. If both are one, it overflows to 0.
func mulFractions(a, b uint64) uint64 { return a * b >> fractionBits }

const (
	logBits  = 8 // logTable and expTable have 2^logBits cells
	logCells = 1 << logBits
)

// At index i, logTable has log2(1+i/256), and expTable has 2^-(i/256). log2 and exp2Negative interpolate between
// these values. The tables are computed with integers only, by squaring and bisection, in about 0.1 ms.
var logTable, expTable = makeLogTable(), makeExpTable()

func makeLogTable() *[logCells + 1]uint64 {
	t := new([logCells + 1]uint64)
	for i := range t {
		x := uint64(1)<<62 + uint64(i)<<(62-logBits) // 1+i/256 with 62 fractional bits
		for range fractionBits {
			hi, lo := bits.Mul64(x, x)
			x = hi<<2 | lo>>62
			t[i] <<= 1
			if x >= 1<<63 {
				x >>= 1
				t[i]++
			}
		}
	}
	t[logCells] = one
	return t
}

func makeExpTable() *[logCells + 1]uint64 {
	t := new([logCells + 1]uint64)
	for i := range t {
		want := uint64(logCells-i) << (fractionBits - logBits) // log2 of 2 * 2^-(i/256)
		low, high := uint64(one), uint64(2*one)
		for high-low > 1 {
			if middle := (low + high) / 2; log2(middle)-fractionBits*one > want {
				high = middle
			} else {
				low = middle
			}
		}
		t[i] = high / 2
	}
	return t
}

// log2 returns the binary logarithm of the integer x as a fixed-point number with fractionBits fractional
// bits. x must not be 0.
func log2(x uint64) uint64 {
	zeros := bits.LeadingZeros64(x)
	x <<= zeros + 1 // remove the leading 1
	t := logTable
	i := x >> (64 - logBits)
	rest := x << logBits >> (64 - fractionBits)
	return uint64(63-zeros)<<fractionBits + t[i] + mulFractions(t[i+1]-t[i], rest)
}

// exp2Negative returns 2^-x. Both x and the result are fixed-point numbers.
func exp2Negative(x uint64) uint64 {
	whole := x >> fractionBits
	if whole >= fractionBits {
		return 0
	}
	t := expTable
	i := x & (one - 1) >> (fractionBits - logBits)
	rest := x << (fractionBits + logBits) >> (64 - fractionBits)
	return (t[i] - mulFractions(t[i]-t[i+1], rest)) >> whole
}

// squareRoot returns the square root of the 128-bit number hi:lo, rounded down to about 32 significant bits.
func squareRoot(hi, lo uint64) uint64 {
	shift := (129 - bits.LeadingZeros64(hi)) / 2 * 2 // even, and large enough that the shifted number fits into lo
	if hi == 0 {
		shift = 0
	} else {
		shift -= 64
		lo = lo>>shift | hi<<(64-shift)
	}
	r := uint64(0)
	for bit := uint64(1) << 31; bit > 0; bit >>= 1 {
		if (r+bit)*(r+bit) <= lo {
			r += bit
		}
	}
	return r << (shift / 2)
}
