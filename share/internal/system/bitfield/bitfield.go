// Package bitfield implements sets of chunk groups.
package bitfield

import (
	"math/bits"
	"slices"
)

// Bitfield is a set of chunk groups, numbered from 0 up to its length.
type Bitfield struct {
	words []uint64
	len   int64
	count int64
}

// New returns an empty set for content of n chunk groups.
func New(n int64) *Bitfield {
	return &Bitfield{words: make([]uint64, (n+63)/64), len: n}
}

// Len returns the number of chunk groups, and Count how many of them are in the set.
func (b *Bitfield) Len() int64   { return b.len }
func (b *Bitfield) Count() int64 { return b.count }

// Has reports whether chunk group i is in the set. i must be below Len.
func (b *Bitfield) Has(i int64) bool { return b.words[i/64]&(1<<(i%64)) != 0 }

// Set adds chunk group i to the set. It returns false if the set already had the group.
func (b *Bitfield) Set(i int64) bool {
	if b.Has(i) {
		return false
	}
	b.words[i/64] |= 1 << (i % 64)
	b.count++
	return true
}

// NextClear returns the first chunk group at or after i that is not in the set, or Len if there is none.
func (b *Bitfield) NextClear(i int64) int64 { return Next(i, b.len, nil, b) }

// NextSet returns the first chunk group at or after i that is in the set, or Len.
func (b *Bitfield) NextSet(i int64) int64 { return Next(i, b.len, b) }

func (b *Bitfield) Clone() *Bitfield {
	return &Bitfield{words: slices.Clone(b.words), len: b.len, count: b.count}
}

// Clear removes chunk group i from the set. It reports whether the group was in the set.
func (b *Bitfield) Clear(i int64) bool {
	if !b.Has(i) {
		return false
	}
	b.words[i/64] &^= 1 << (i % 64)
	b.count--
	return true
}

// Next returns the first chunk group from i up to end-1 that is in the first set, but in none of the other
// sets. If there is none, it returns end. A nil first set counts as full.
func Next(i, end int64, within *Bitfield, not ...*Bitfield) int64 {
	for i < end {
		word := ^uint64(0)
		if within != nil {
			word = within.words[i/64]
		}
		for _, n := range not {
			word &^= n.words[i/64]
		}
		word >>= i % 64
		if word != 0 {
			return min(i+int64(bits.TrailingZeros64(word)), end)
		}
		i = (i/64 + 1) * 64
	}
	return end
}
