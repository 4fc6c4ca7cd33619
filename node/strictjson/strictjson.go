// Package strictjson decodes JSON that a stranger has written. It refuses JSON that two parsers could understand
// differently. Start with Decode.
//
// It is for p2pshare itself, and may change.
package strictjson

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrBad is matched by the errors of Decode for invalid data. Drop the data, and consider its
// sender faulty or hostile.
var ErrBad = errors.New("bad JSON")

// jsonDepthMax is the largest allowed nesting of arrays and objects. Our deepest message uses four levels,
// and later fields may need more.
const jsonDepthMax = 16

// Decode decodes exactly one JSON value into the pointer v, like json.Unmarshal. It refuses data that
// two readers could understand differently:
//   - invalid UTF-8, and an escaped surrogate without its other half, because encoding/json
//     silently replaces both;
//   - two keys in one object that are equal or differ only by case. They are compared after
//     unescaping, so "a" and "\u0061" are equal;
//   - a key that differs only by case from the JSON name of a struct field, such as "NAME" for
//     `json:"name"`, because encoding/json would accept it for the field;
//   - data after the value, except white space;
//   - more than 16 nested arrays and objects.
//
// Keys without a struct field are ignored. Decode objects only into maps with string keys. With another key
// type, such as peer.ID, two different keys in data may become the same key of the map.
//
// The check of field names follows the type of v through structs, pointers, slices, arrays and maps. It ends
// at interfaces, and at types with their own UnmarshalJSON or UnmarshalText. Such a type must call
// Decode itself if it decodes objects. The other checks apply to all data.
//
// The caller limits len(data). Time and memory grow linearly with it, and numbers in data can't cause larger
// allocations.
//
// Errors match ErrBad and include the offset of the wrong byte, except errors of a type's own unmarshal
// method. For a wrong syntax or type, offset and details come from encoding/json, and vary with the version of Go.
// After an error, v may contain some of the values. Decode panics if a struct in v's type has
// two JSON fields whose names are equal or differ only by case.
func Decode(data []byte, v any) error {
	if err := checkStrictJSON(data, reflect.TypeOf(v)); err != nil {
		return err
	}
	err := json.Unmarshal(data, v)
	var wrongType *json.UnmarshalTypeError
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*json.InvalidUnmarshalError)):
		return err // v is not a pointer, which is the caller's mistake
	case errors.As(err, &wrongType):
		// Do not use the error's own text, because it may contain a very long number or key from data.
		what, _, _ := strings.Cut(wrongType.Value, " ")
		where := ""
		if wrongType.Field != "" {
			where = " for " + quoteShortenedKey(wrongType.Field)
		}
		return fmt.Errorf("%w at byte %d: %s%s does not fit %s", ErrBad, wrongType.Offset, what, where, wrongType.Type)
	}
	return fmt.Errorf("%w: %w", ErrBad, err)
}

// Check applies those rules of Decode that do not depend on the fields of a type.
func Check(data []byte) error { return checkStrictJSON(data, nil) }

// checkStrictJSON applies Decode's rules to data, which will be decoded into a value of type t. If t is
// nil, it does not check field names.
func checkStrictJSON(data []byte, t reflect.Type) error {
	s := jsonScan{data: data}
	if !utf8.Valid(data) {
		return s.errorf(validUTF8Len(data), "invalid UTF-8")
	}
	// encoding/json checks the syntax, so that the scan below does not have to.
	if !json.Valid(data) {
		var raw json.RawMessage
		err := json.Unmarshal(data, &raw) // unlike json.Valid, this returns the position of the error
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return s.errorf(int(max(syntax.Offset-1, 0)), "wrong syntax: %s", syntax)
		}
		return fmt.Errorf("%w: %w", ErrBad, err)
	}
	return s.scanValue(t, 0)
}

// validUTF8Len returns the length of data's longest prefix that is valid UTF-8.
func validUTF8Len(data []byte) int {
	n := 0
	for n < len(data) {
		r, size := utf8.DecodeRune(data[n:])
		if r == utf8.RuneError && size <= 1 {
			break
		}
		n += size
	}
	return n
}

// jsonScan scans data once. data must be valid JSON and valid UTF-8.
type jsonScan struct {
	data []byte
	pos  int
}

func (s *jsonScan) errorf(pos int, format string, args ...any) error {
	return fmt.Errorf("%w at byte %d: %s", ErrBad, pos, fmt.Sprintf(format, args...))
}

// skipSpaceAndPeek skips white space and returns the byte after it, which it does not consume.
func (s *jsonScan) skipSpaceAndPeek() byte {
	for {
		switch c := s.data[s.pos]; c {
		case ' ', '\t', '\r', '\n':
			s.pos++
		default:
			return c
		}
	}
}

// scanValue consumes one JSON value. The argument depth is the number of arrays and objects around it.
func (s *jsonScan) scanValue(t reflect.Type, depth int) error {
	switch c := s.skipSpaceAndPeek(); c {
	case '{', '[':
		if depth == jsonDepthMax {
			return s.errorf(s.pos, "more than %d arrays and objects inside each other", jsonDepthMax)
		}
		if c == '{' {
			return s.scanObject(typeForFieldCheck(t), depth+1)
		}
		return s.scanArray(typeForFieldCheck(t), depth+1)
	case '"':
		_, err := s.skipString()
		return err
	}
	for s.pos < len(s.data) && !strings.ContainsRune(" \t\r\n,]}", rune(s.data[s.pos])) {
		s.pos++
	}
	return nil
}

func (s *jsonScan) scanArray(t reflect.Type, depth int) error {
	var elem reflect.Type
	if t != nil && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) {
		elem = t.Elem()
	}
	s.pos++ // [
	for s.skipSpaceAndPeek() != ']' {
		if err := s.scanValue(elem, depth); err != nil {
			return err
		}
		if s.skipSpaceAndPeek() == ',' {
			s.pos++
		}
	}
	s.pos++
	return nil
}

func (s *jsonScan) scanObject(t reflect.Type, depth int) error {
	var (
		elem   reflect.Type
		fields map[string]jsonField
	)
	if t != nil && t.Kind() == reflect.Map {
		elem = t.Elem()
	} else if t != nil && t.Kind() == reflect.Struct {
		fields = jsonFields(t)
	}
	var seen jsonKeys
	s.pos++ // {
	for s.skipSpaceAndPeek() != '}' {
		start := s.pos
		key, err := s.scanString()
		if err != nil {
			return err
		}
		field, known := fields[key] // try the exact key first, because folding a key takes longer
		folded := field.folded
		if !known {
			folded = foldJSONKey(key)
			field, known = fields[folded]
		}
		if old, ok := seen.findOrAdd(folded, key); ok && old == key {
			return s.errorf(start, "second key %s", quoteShortenedKey(key))
		} else if ok {
			return s.errorf(start, "keys %s and %s differ only by case", quoteShortenedKey(old), quoteShortenedKey(key))
		}
		if known && field.name != key {
			return s.errorf(start, "key %s must be written %q", quoteShortenedKey(key), field.name)
		}
		if known {
			elem = field.typ
		} else if fields != nil {
			elem = nil
		}
		s.skipSpaceAndPeek() // stops at the colon
		s.pos++
		if err := s.scanValue(elem, depth); err != nil {
			return err
		}
		if s.skipSpaceAndPeek() == ',' {
			s.pos++
		}
	}
	s.pos++
	return nil
}

// jsonKeys are the keys of one object. The first few are in an array, because creating a map takes longer
// than decoding most objects.
type jsonKeys struct {
	few  [16]struct{ folded, key string }
	n    int
	many map[string]string // folded key → key; used when the array few is full
}

// findOrAdd returns an earlier key with the same folded form, or adds key if there is none.
func (k *jsonKeys) findOrAdd(folded, key string) (old string, found bool) {
	for i := range k.n {
		if k.few[i].folded == folded {
			return k.few[i].key, true
		}
	}
	if k.n < len(k.few) {
		k.few[k.n].folded, k.few[k.n].key = folded, key
		k.n++
		return "", false
	}
	old, found = k.many[folded]
	if found {
		return old, true
	}
	if k.many == nil {
		k.many = map[string]string{}
	}
	k.many[folded] = key
	return "", false
}

// scanString consumes one string and returns it unescaped.
func (s *jsonScan) scanString() (string, error) {
	start := s.pos
	escaped, err := s.skipString()
	if err != nil {
		return "", err
	}
	quoted := s.data[start:s.pos]
	if !escaped {
		return string(quoted[1 : len(quoted)-1]), nil
	}
	var text string
	if err := json.Unmarshal(quoted, &text); err != nil {
		return "", s.errorf(start, "%s", err)
	}
	return text, nil
}

// skipString consumes one string and reports whether anything in it is escaped.
func (s *jsonScan) skipString() (escaped bool, err error) {
	for s.pos++; s.data[s.pos] != '"'; s.pos++ {
		if s.data[s.pos] != '\\' {
			continue
		}
		escaped = true
		at := s.pos
		s.pos++
		if s.data[s.pos] != 'u' {
			continue
		}
		unit := s.parseHex4(s.pos + 1)
		s.pos += 4
		if !utf16.IsSurrogate(unit) {
			continue
		}
		if s.data[s.pos+1] != '\\' || s.data[s.pos+2] != 'u' ||
			utf16.DecodeRune(unit, s.parseHex4(s.pos+3)) == unicode.ReplacementChar {
			return false, s.errorf(at, "half of a surrogate pair")
		}
		s.pos += 6
	}
	s.pos++
	return escaped, nil
}

func (s *jsonScan) parseHex4(pos int) rune {
	n, _ := strconv.ParseUint(string(s.data[pos:pos+4]), 16, 16)
	return rune(n)
}

func quoteShortenedKey(key string) string {
	if runes := []rune(key); len(runes) > 40 {
		key = string(runes[:40]) + "…"
	}
	return strconv.QuoteToASCII(key)
}

// foldJSONKey returns the same string for all keys that encoding/json considers the same field name. It uses the
// same folding as that package: the smallest rune that differs only by case. So K and the Kelvin sign are the
// same.
func foldJSONKey(key string) string {
	return strings.Map(func(r rune) rune {
		for {
			next := unicode.SimpleFold(r)
			if next <= r {
				return next
			}
			r = next
		}
	}, key)
}

var (
	jsonUnmarshaler = reflect.TypeFor[json.Unmarshaler]()
	textUnmarshaler = reflect.TypeFor[encoding.TextUnmarshaler]()
)

// typeForFieldCheck returns the type to which t points, or t itself if it is no pointer. It returns nil for a type
// with its own UnmarshalJSON or UnmarshalText.
func typeForFieldCheck(t reflect.Type) reflect.Type {
	for t != nil {
		for _, u := range []reflect.Type{jsonUnmarshaler, textUnmarshaler} {
			if t.Implements(u) || reflect.PointerTo(t).Implements(u) {
				return nil
			}
		}
		if t.Kind() != reflect.Pointer {
			return t
		}
		t = t.Elem()
	}
	return nil
}

// jsonField is a struct field as encoding/json uses it.
type jsonField struct {
	name, folded string
	typ          reflect.Type
}

// jsonFieldsCache has the results of jsonFields: struct type → map[string]jsonField. Its size is limited by
// the number of struct types in the program.
var jsonFieldsCache sync.Map

// jsonFields returns the JSON fields of t and its embedded structs. The map has each field twice: under its
// name, and under the result of foldJSONKey for this name.
func jsonFields(t reflect.Type) map[string]jsonField {
	if cached, ok := jsonFieldsCache.Load(t); ok {
		return cached.(map[string]jsonField)
	}
	fields := make(map[string]jsonField)
	addJSONFields(fields, t, nil)
	for _, f := range slices.Collect(maps.Values(fields)) {
		fields[f.name] = f
	}
	jsonFieldsCache.Store(t, fields)
	return fields
}

// addJSONFields adds the JSON fields of t to fields. The argument outer lists the structs in which t is embedded.
func addJSONFields(fields map[string]jsonField, t reflect.Type, outer []reflect.Type) {
	if slices.Contains(outer, t) {
		return
	}
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		embedded := f.Type
		if embedded.Kind() == reflect.Pointer {
			embedded = embedded.Elem()
		}
		isStruct := f.Anonymous && embedded.Kind() == reflect.Struct
		if tag == "-" || (!f.IsExported() && !isStruct) {
			continue
		}
		name, _, _ := strings.Cut(tag, ",")
		if name == "" && isStruct {
			addJSONFields(fields, embedded, append(outer, t))
			continue
		}
		name = cmp.Or(name, f.Name)
		folded := foldJSONKey(name)
		if old, ok := fields[folded]; ok {
			panic(fmt.Sprintf("node: Decode into %s: JSON fields %q and %q can't be told apart", t, old.name, name))
		}
		fields[folded] = jsonField{name, folded, f.Type}
	}
}
