package pinset

import (
	"iter"
	"slices"
)

// table is a sorted set of records in a copy-on-write B+tree. The leaves have the records. An inner node has
// a lower bound for each child. clone takes constant time. After that, both tables copy a common node before
// they change it, so one table can be read while the other changes. Records themselves are never modified.
//
// Nodes may be emptier than in textbooks. A node is only merged with its neighbor if the items of both fit
// into one node, and only removed when it is empty. That keeps the code for deletion short, and does not make
// paths longer.
//
// google/btree and tidwall/btree are not used, because they have locks that are not needed here. Also, their
// leaves are only half full after ascending inserts, as in Decode. Here they are full.
type table[T any] struct {
	compare func(a, b T) int
	key     func(T) uint32 // optional: maps records to numbers in the same order; comparing these first avoids most calls of compare
	root    *node[T]       // nil when empty
	length  int
	owner   *owner
}

// owner identifies a table. A node whose field owner equals that of a table is used by no other table, so the
// table can change it in place.
type owner struct{ _ byte }

type node[T any] struct {
	owner    *owner
	items    []T        // leaf: records; inner node: a lower bound for each child
	keys     []uint32   // keys of items, so that a search does not have to load each item; nil without table.key
	children []*node[T] // nil in a leaf
}

// Limits for the number of items in a node. A node is split after it got one item too many, so it needs space
// for 64 pointers, which is 512 bytes.
const (
	nodeMax   = 63
	nodeSmall = nodeMax / 4
)

func newTable[T any](compare func(a, b T) int) table[T] {
	return table[T]{compare: compare, owner: new(owner)}
}

func (t *table[T]) recordSortKey(r T) uint32 {
	if t.key == nil {
		return 0
	}
	return t.key(r)
}

func (t *table[T]) clone() table[T] {
	c := *t
	t.owner = new(owner)
	c.owner = new(owner)
	return c
}

// get finds a record. at(r) compares the record r with the wanted one: it returns 0 if r is the wanted
// record, and -1 if r sorts before it. key is the result of recordSortKey for the wanted record.
func (t *table[T]) get(key uint32, at func(T) int) (r T, found bool) {
	for n := t.root; n != nil; {
		if n.children != nil {
			n = n.children[n.childIndex(key, at)]
			continue
		}
		if i, found := n.searchItems(key, at); found {
			return n.items[i], true
		}
		break
	}
	return r, false
}

// searchItems returns the index of the wanted record in n.items, or the index at which it belongs.
func (n *node[T]) searchItems(key uint32, at func(T) int) (i int, found bool) {
	if n.keys != nil {
		return n.searchKeys(key, at)
	}
	low, high := 0, len(n.items)
	if high > 0 && at(n.items[high-1]) < 0 { // fast path for ascending inserts
		return high, false
	}
	for low < high {
		middle := int(uint(low+high) >> 1)
		switch c := at(n.items[middle]); {
		case c == 0:
			return middle, true
		case c < 0:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, false
}

func (n *node[T]) searchKeys(key uint32, at func(T) int) (i int, found bool) {
	i, _ = slices.BinarySearch(n.keys, key)
	for ; i < len(n.keys) && n.keys[i] == key; i++ {
		if c := at(n.items[i]); c >= 0 {
			return i, c == 0
		}
	}
	return i, false
}

// childIndex returns the index of the child that can have the wanted record.
func (n *node[T]) childIndex(key uint32, at func(T) int) int {
	i, found := n.searchItems(key, at)
	if found {
		return i
	}
	return max(0, i-1)
}

// set adds r, or replaces the record that is equal according to compare.
func (t *table[T]) set(r T) (old T, replaced bool) {
	if t.root == nil {
		t.root = t.copyTail(new(node[T]), 0)
	}
	t.root = t.mutableNode(t.root)
	old, replaced = t.insertBelow(t.root, r)
	if left := t.root; len(left.items) > nodeMax {
		right := t.splitNode(left, r)
		t.root = t.copyTail(&node[T]{children: []*node[T]{}}, 0)
		t.insertItem(t.root, 0, left.items[0])
		t.insertItem(t.root, 1, right.items[0])
		t.root.children = append(t.root.children, left, right)
	}
	if !replaced {
		t.length++
	}
	return old, replaced
}

func (t *table[T]) insertBelow(n *node[T], r T) (old T, replaced bool) {
	key := t.recordSortKey(r)
	at := func(x T) int { return t.compare(x, r) }
	if n.children == nil {
		i, found := n.searchItems(key, at)
		if found {
			old, n.items[i] = n.items[i], r
			return old, true
		}
		t.insertItem(n, i, r)
		return old, false
	}
	i := n.childIndex(key, at)
	if i == 0 && at(n.items[0]) > 0 { // r becomes the first record, and thereby the new lower bound
		n.items[i] = r
		if n.keys != nil {
			n.keys[i] = key
		}
	}
	c := t.mutableNode(n.children[i])
	n.children[i] = c
	old, replaced = t.insertBelow(c, r)
	if len(c.items) > nodeMax {
		right := t.splitNode(c, r)
		t.insertItem(n, i+1, right.items[0])
		n.children = slices.Insert(n.children, i+1, right)
	}
	return old, replaced
}

func (t *table[T]) insertItem(n *node[T], i int, r T) {
	n.items = slices.Insert(n.items, i, r)
	if n.keys != nil {
		n.keys = slices.Insert(n.keys, i, t.key(r))
	}
}

// splitNode moves half of the records of n to a new node. The parameter inserted is the record that made n too
// full. If inserted is the last record of n, records probably arrive in ascending order. Then splitNode moves
// only four records, because otherwise n would stay half empty.
func (t *table[T]) splitNode(n *node[T], inserted T) *node[T] {
	cut := len(n.items) / 2
	if t.compare(n.items[len(n.items)-1], inserted) <= 0 {
		cut = len(n.items) - 4
	}
	right := t.copyTail(n, cut)
	clear(n.items[cut:])
	n.items = n.items[:cut]
	if n.keys != nil {
		n.keys = n.keys[:cut]
	}
	if n.children != nil {
		clear(n.children[cut:])
		n.children = n.children[:cut]
	}
	return right
}

// copyTail returns a new node with the last items of n, beginning with the one at the given index. It also
// copies the keys, because computing them again would have to load each record.
func (t *table[T]) copyTail(n *node[T], from int) *node[T] {
	c := &node[T]{owner: t.owner, items: append(make([]T, 0, nodeMax+1), n.items[from:]...)}
	if t.key != nil {
		c.keys = append(make([]uint32, 0, nodeMax+1), n.keys[from:]...)
	}
	if n.children != nil {
		c.children = append(make([]*node[T], 0, nodeMax+1), n.children[from:]...)
	}
	return c
}

// mutableNode returns n if only this table uses it, otherwise a copy.
func (t *table[T]) mutableNode(n *node[T]) *node[T] {
	if n.owner == t.owner {
		return n
	}
	return t.copyTail(n, 0)
}

// remove removes a record and returns it. The parameters are the same as in get.
func (t *table[T]) remove(key uint32, at func(T) int) (old T, found bool) {
	if t.root == nil {
		return old, false
	}
	t.root = t.mutableNode(t.root)
	old, found = t.deleteBelow(t.root, key, at)
	if !found {
		return old, false
	}
	t.length--
	for len(t.root.children) == 1 {
		t.root = t.root.children[0]
	}
	if len(t.root.items) == 0 {
		t.root = nil
	}
	return old, true
}

func (t *table[T]) deleteBelow(n *node[T], key uint32, at func(T) int) (old T, found bool) {
	if n.children == nil {
		i, found := n.searchItems(key, at)
		if found {
			old = n.items[i]
			n.deleteItem(i)
		}
		return old, found
	}
	i := n.childIndex(key, at)
	c := t.mutableNode(n.children[i])
	n.children[i] = c
	old, found = t.deleteBelow(c, key, at)
	switch {
	case len(c.items) == 0:
		n.deleteChild(i)
	case len(c.items) < nodeSmall && len(n.children) > 1:
		t.mergeChildrenIfTheyFit(n, min(i, len(n.children)-2))
	}
	return old, found
}

func (t *table[T]) mergeChildrenIfTheyFit(n *node[T], i int) {
	if len(n.children[i].items)+len(n.children[i+1].items) > nodeMax {
		return
	}
	left, right := t.mutableNode(n.children[i]), n.children[i+1]
	left.items = append(left.items, right.items...)
	left.keys = append(left.keys, right.keys...)
	left.children = append(left.children, right.children...)
	n.children[i] = left
	n.deleteChild(i + 1)
}

func (n *node[T]) deleteChild(i int) {
	n.deleteItem(i)
	n.children = slices.Delete(n.children, i, i+1)
}

func (n *node[T]) deleteItem(i int) {
	n.items = slices.Delete(n.items, i, i+1)
	if n.keys != nil {
		n.keys = slices.Delete(n.keys, i, i+1)
	}
}

func (t *table[T]) all() iter.Seq[T] { return t.allFrom(func(T) int { return 0 }) }

// allFrom skips the records for which at(record) is negative, and yields the other ones in order. Do not
// change the table during the loop. Changing a clone is allowed.
func (t *table[T]) allFrom(at func(T) int) iter.Seq[T] {
	return func(yield func(T) bool) {
		if t.root != nil {
			t.root.yieldFrom(at, yield)
		}
	}
}

func (n *node[T]) yieldFrom(at func(T) int, yield func(T) bool) bool {
	i := slices.IndexFunc(n.items, func(r T) bool { return at(r) >= 0 })
	if i < 0 {
		i = len(n.items)
	}
	if n.children == nil {
		for _, r := range n.items[i:] {
			if !yield(r) {
				return false
			}
		}
		return true
	}
	for _, c := range n.children[max(0, i-1):] {
		if !c.yieldFrom(at, yield) {
			return false
		}
	}
	return true
}

func (t *table[T]) firstRecord() (r T, found bool) {
	n := t.root
	if n == nil {
		return r, false
	}
	for n.children != nil {
		n = n.children[0]
	}
	return n.items[0], true
}

func (t *table[T]) lastRecord() (r T, found bool) {
	n := t.root
	if n == nil {
		return r, false
	}
	for n.children != nil {
		n = n.children[len(n.children)-1]
	}
	return n.items[len(n.items)-1], true
}
