package limit

// Counter counts what each peer, address or network has at a time, such as connections. It has no entries with the
// count 0, so that keys of strangers take no memory after they have left. The zero value is empty.
type Counter[K comparable] map[K]int

// Enter adds 1 to the count of key. If the count has reached most, it changes nothing and returns false.
func (c *Counter[K]) Enter(key K, most int) bool {
	if (*c)[key] >= most {
		return false
	}
	c.Add(key)
	return true
}

// Add counts one more for key, without a limit.
func (c *Counter[K]) Add(key K) {
	if *c == nil {
		*c = Counter[K]{}
	}
	(*c)[key]++
}

// Leave counts one less for key, and reports whether that was the last one.
func (c *Counter[K]) Leave(key K) (last bool) {
	(*c)[key]--
	if (*c)[key] > 0 {
		return false
	}
	delete(*c, key)
	return true
}

// MakeRoom removes arbitrary entries from m until it has fewer than most, so that one more can be added.
func MakeRoom[K comparable, V any](m map[K]V, most int) {
	for key := range m {
		if len(m) < most {
			return
		}
		delete(m, key)
	}
}
