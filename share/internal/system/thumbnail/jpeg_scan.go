package thumbnail

import (
	"bytes"
	"context"
	"encoding/binary"
	"image"
	"image/color"
	"slices"
)

// channel is a component during its scan.
type channel struct {
	*component
	dc, ac *huffmanTable // ac is nil in a progressive scan
	blocks image.Point   // in a unit of this scan
	step   int           // factor of the DC coefficients
	last   int           // each DC coefficient is stored as the difference from the last one
}

// readScan reads the means of the components that the header names. It skips scans that only add detail. No component is
// read twice, so the work does not grow with the number of scans.
func (j *jpegReader) readScan(ctx context.Context, header []byte) error {
	if len(header) < 6 || len(header) != 4+2*int(header[0]) {
		return errDamaged
	}
	firstCoefficient, approximation := header[len(header)-3], header[len(header)-1]
	if j.progressive && (firstCoefficient > 0 || approximation>>4 > 0) {
		return nil
	}
	units := image.Pt(divideUp(j.width, blockSide*j.unit.X), divideUp(j.height, blockSide*j.unit.Y))
	var channels []channel
	for named := range slices.Chunk(header[1:len(header)-3], 2) {
		i := slices.IndexFunc(j.components, func(c component) bool { return c.id == named[0] && c.means == nil })
		if i < 0 || named[1]&^0x33 != 0 {
			return errDamaged
		}
		c := channel{component: &j.components[i], dc: &j.dc[named[1]>>4], ac: &j.ac[named[1]&3]}
		c.means = image.NewGray(image.Rect(0, 0, units.X*c.sampling.X, units.Y*c.sampling.Y))
		c.blocks = c.sampling
		c.step = j.dcSteps[c.quantization]
		if j.progressive {
			c.ac = nil
			c.step <<= approximation & 15
		}
		channels = append(channels, c)
	}
	if c := &channels[0]; len(channels) == 1 { // a single component is stored block by block
		c.blocks = image.Pt(1, 1)
		units = image.Pt(divideUp(j.width*c.sampling.X, blockSide*j.unit.X), divideUp(j.height*c.sampling.Y, blockSide*j.unit.Y))
	}
	return j.readUnits(ctx, channels, units)
}

func (j *jpegReader) readUnits(ctx context.Context, channels []channel, units image.Point) error {
	var in bitReader
	for n := range units.X * units.Y {
		restarts := n == 0 || (j.interval > 0 && n%j.interval == 0)
		if restarts {
			in = bitReader{data: j.takeInterval()}
		}
		for i := range channels {
			if restarts {
				channels[i].last = 0
			}
			channels[i].readUnit(&in, n%units.X, n/units.X)
		}
		if in.hasFailed() {
			return errDamaged
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// takeInterval returns the data up to the next marker, and skips that marker if it is a restart. It removes the zero that follows
// each 0xff in the data, in place.
func (j *jpegReader) takeInterval() []byte {
	data := j.rest[:0]
	for {
		i := bytes.IndexByte(j.rest, 0xff)
		if i < 0 || i == len(j.rest)-1 {
			data = append(data, j.rest...)
			j.rest = nil
			return data
		}
		data = append(data, j.rest[:i]...)
		j.rest = j.rest[i:]
		switch next := j.rest[1]; {
		case next == 0:
			data = append(data, 0xff)
			j.rest = j.rest[2:]
		case next == 0xff: // padding
			j.rest = j.rest[1:]
		case next&^7 == markerRestart:
			j.rest = j.rest[2:]
			return data
		default:
			return data
		}
	}
}

func (c *channel) readUnit(in *bitReader, column, row int) {
	for y := range c.blocks.Y {
		for x := range c.blocks.X {
			c.last += in.readDC(c.dc)
			mean := 128 + c.last*c.step/blockSide
			c.means.SetGray(column*c.blocks.X+x, row*c.blocks.Y+y, color.Gray{Y: uint8(min(max(mean, 0), 255))})
			if c.ac != nil {
				in.skipAC(c.ac)
			}
		}
	}
}

const (
	codeBitsMax   = 16
	shortCodeBits = 10
)

// huffmanTable finds the code with which some bits begin. Most codes are in the small table, which stays in the
// processor's cache.
type huffmanTable struct {
	short [1 << shortCodeBits]code
	long  []code // by the next codeBitsMax bits
}

// code describes a Huffman code and the value that follows it.
type code struct {
	bits      uint8 // of both together; 0: there is no such code
	valueBits uint8
	advance   uint16 // number of AC coefficients that it stands for
}

// defineCodes fills the table from the number of codes of each length and their symbols. It returns the bytes after the symbols.
func (t *huffmanTable) defineCodes(counts, symbols []byte) (rest []byte, ok bool) {
	const sixteenZeros = 0xf0
	*t = huffmanTable{long: slices.Grow(t.long[:0], 1<<codeBitsMax)}
	for i, count := range counts {
		length := uint8(i + 1)
		span := 1 << (codeBitsMax - length)
		if int(count) > len(symbols) || len(t.long)+int(count)*span > 1<<codeBitsMax {
			return nil, false
		}
		for _, symbol := range symbols[:count] {
			c := code{bits: length + symbol&15, valueBits: symbol & 15, advance: uint16(symbol>>4) + 1}
			if c.valueBits == 0 && symbol != sixteenZeros {
				c.advance = 64 // the end of the block
			}
			for range span {
				if length <= shortCodeBits {
					t.short[len(t.long)>>(codeBitsMax-shortCodeBits)] = c
				}
				t.long = append(t.long, c)
			}
		}
		symbols = symbols[count:]
	}
	return symbols, true
}

func (t *huffmanTable) findCode(window uint64) code {
	c := t.short[window>>(64-shortCodeBits)]
	if i := int(window >> (64 - codeBitsMax)); c.bits == 0 && i < len(t.long) {
		return t.long[i]
	}
	return c
}

// bitReader reads the coefficients of one interval.
type bitReader struct {
	data    []byte
	at      uint // in bits
	badCode bool
}

func (r *bitReader) hasFailed() bool { return r.badCode || r.at > 8*uint(len(r.data)) }

// windowBits is how many bits peekBits returns at least, and pairBitsMax how many a code and its value have at most.
const windowBits, pairBitsMax = 57, 31

// peekBits returns the next bits at the top of a number. After the end of the data they are zeros.
func (r *bitReader) peekBits() uint64 {
	next := skipBytes(r.data, int64(r.at/8))
	if len(next) >= 8 {
		return binary.BigEndian.Uint64(next) << (r.at % 8)
	}
	var padded [8]byte
	copy(padded[:], next)
	return binary.BigEndian.Uint64(padded[:]) << (r.at % 8)
}

func (r *bitReader) readDC(t *huffmanTable) (difference int) {
	window := r.peekBits()
	c := t.findCode(window)
	r.at += uint(c.bits)
	r.badCode = r.badCode || c.bits == 0
	mask := 1<<c.valueBits - 1
	value := int(window>>(64-c.bits)) & mask
	if value <= mask/2 { // the lower half stands for negative numbers
		return value - mask
	}
	return value
}

// skipAC skips the rest of a block. Most of the time for a photo is spent here.
func (r *bitReader) skipAC(t *huffmanTable) {
	for k := uint16(1); k < 64; {
		window := r.peekBits()
		used := uint(0)
		for k < 64 && used <= windowBits-pairBitsMax {
			c := t.findCode(window)
			if c.bits == 0 {
				r.badCode = true
				return
			}
			window <<= c.bits & 63
			used += uint(c.bits)
			k += c.advance
		}
		r.at += used
	}
}
