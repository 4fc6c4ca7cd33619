package mainline

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// dict is a bencoded dictionary. Its values are of the types string, int64, []any and dict.
type dict map[string]any

// field returns the zero value if the key is missing, or has a value of another type.
func field[T any](d dict, key string) T {
	value, _ := d[key].(T)
	return value
}

func encode(b []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		return fmt.Appendf(b, "%d:%s", len(v), v)
	case int64:
		return fmt.Appendf(b, "i%de", v)
	case []any:
		b = append(b, 'l')
		for _, item := range v {
			b = encode(b, item)
		}
	case dict:
		b = append(b, 'd')
		for _, key := range slices.Sorted(maps.Keys(v)) {
			b = encode(encode(b, key), v[key])
		}
	default:
		panic(fmt.Sprintf("mainline: bencode has no %T", value))
	}
	return append(b, 'e')
}

const (
	messageMax = 1500 // bytes
	depthMax   = 6
)

// decodeDict returns nil unless all of b is one dictionary.
func decodeDict(b []byte) dict {
	if len(b) < 2 || len(b) > messageMax || b[0] != 'd' || b[len(b)-1] != 'e' {
		return nil
	}
	value, rest := decodeValue(string(b), depthMax)
	if value == nil || rest != "" {
		return nil
	}
	return value.(dict)
}

// decodeValue returns the value at the beginning of s, or nil.
func decodeValue(s string, depth int) (value any, rest string) {
	switch {
	case s == "" || depth == 0:
	case s[0] == 'l':
		if items, rest := decodeItems(s[1:], depth); items != nil {
			return items, rest
		}
	case s[0] == 'd':
		items, rest := decodeItems(s[1:], depth)
		if d := pairUp(items); d != nil {
			return d, rest
		}
	case s[0] == 'i':
		digits, rest, ends := strings.Cut(s[1:], "e")
		if n, err := strconv.ParseInt(digits, 10, 64); ends && err == nil {
			return n, rest
		}
	default:
		digits, rest, ends := strings.Cut(s, ":")
		if n, err := strconv.ParseUint(digits, 10, 16); ends && err == nil && int(n) <= len(rest) {
			return rest[:n], rest[n:]
		}
	}
	return nil, ""
}

// decodeItems returns the values before the next end mark, or nil.
func decodeItems(s string, depth int) (items []any, rest string) {
	items = []any{}
	for !strings.HasPrefix(s, "e") {
		var item any
		item, s = decodeValue(s, depth-1)
		if item == nil {
			return nil, ""
		}
		items = append(items, item)
	}
	return items, s[1:]
}

func pairUp(items []any) dict {
	if items == nil {
		return nil
	}
	d := dict{}
	for pair := range slices.Chunk(items, 2) {
		key, ok := pair[0].(string)
		if !ok || len(pair) < 2 {
			return nil
		}
		d[key] = pair[1]
	}
	return d
}
