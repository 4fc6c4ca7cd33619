package index

import "github.com/p2pshare/p2pshare/share/names"

// JoinPath returns the path of a name in dir, which may be ".".
func JoinPath[T ~string](dir T, name string) T {
	if dir == "." {
		return T(name)
	}
	return dir + "/" + T(name)
}

// IsAtOrBelowAny reports whether the set has p or one of its parents, including ".".
func IsAtOrBelowAny[T ~string, V any](p T, set map[T]V) bool {
	for ; len(set) > 0; p = T(Parent(names.Path(p))) {
		if _, has := set[p]; has || p == "." {
			return has
		}
	}
	return false
}

// IsAtOrBelow reports whether p is top, or is in it. top may be ".".
func IsAtOrBelow(p, top names.Path) bool {
	return top == "." || p == top || (len(p) > len(top) && p[len(top)] == '/' && p[:len(top)] == top)
}
