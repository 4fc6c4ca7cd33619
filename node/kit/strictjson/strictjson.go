// Package strictjson decodes JSON that a stranger has written. It refuses JSON that two parsers could understand
// differently. Start with Decode.
package strictjson

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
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
// method. For a wrong syntax or type, offset and details come from the library, and vary with the version of Go.
// After an error, v may contain some of the values. Decode panics if a struct in v's type has
// two JSON fields whose names are equal or differ only by case.
func Decode(data []byte, v any) error {
	if err := checkStrictJSON(data, reflect.TypeOf(v)); err != nil {
		return err
	}

	err := jsonv2.Unmarshal(data, v, decodeOptions)
	wrong, ok := errors.AsType[*jsonv2.SemanticError](err)
	switch {
	case err == nil, reflect.ValueOf(v).Kind() != reflect.Pointer: // the latter is the caller's mistake
		return err
	case !ok:
		return fmt.Errorf("%w: %w", ErrBad, err)
	case wrong.Err != nil && wrong.JSONValue == nil:
		return fmt.Errorf("%w: %w", ErrBad, wrong.Err) // for example from a type's own unmarshal method
	}

	// The text of the whole error is not used, because it may contain a very long number or key from data.
	return errorAt(int(wrong.ByteOffset), "the value of %s does not fit %s", quoteShortenedKey(wrong.JSONPointer.LastToken()), wrong.GoType)
}

// decodeOptions read each value as package encoding/json does, which has written our stored and signed data. Its kind of
// errors would cost a second check of the syntax.
var decodeOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))

// Check applies those rules of Decode that do not depend on the fields of a type.
func Check(data []byte) error { return checkStrictJSON(data, nil) }

// checkStrictJSON applies Decode's rules to data, which will be decoded into a value of type t. If t is
// nil, it does not check field names.
func checkStrictJSON(data []byte, t reflect.Type) error {
	c := checker{data, decoders.Get().(*jsontext.Decoder)}
	defer decoders.Put(c.tokens)
	defer c.tokens.Reset(new(bytes.Buffer)) // so that the pool does not keep data in memory

	// The decoder refuses wrong syntax, invalid UTF-8 and half surrogates. checkObject finds equal keys.
	c.tokens.Reset(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))
	if err := c.checkValue(t); err != nil {
		return err
	}

	if rest := bytes.TrimLeft(data[c.tokens.InputOffset():], " \t\r\n"); len(rest) > 0 {
		return errorAt(len(data)-len(rest), "wrong syntax: data after the value")
	}
	return nil
}

var decoders = sync.Pool{New: func() any { return new(jsontext.Decoder) }}

// checker reads the tokens of data once, and applies the rules that jsontext does not have.
type checker struct {
	data   []byte
	tokens *jsontext.Decoder
}

// checkValue consumes one value, which will be decoded into type t.
func (c checker) checkValue(t reflect.Type) error {
	token, err := c.readToken()
	if err != nil {
		return err
	}
	if c.tokens.StackDepth() > jsonDepthMax {
		return errorAt(int(c.tokens.InputOffset())-1, "more than %d arrays and objects inside each other", jsonDepthMax)
	}

	switch token.Kind() {
	case jsontext.KindBeginObject:
		return c.checkObject(typeForFieldCheck(t))
	case jsontext.KindBeginArray:
		return c.checkArray(typeForFieldCheck(t))
	}
	return nil
}

// checkArray consumes the rest of an array.
func (c checker) checkArray(t reflect.Type) error {
	var elem reflect.Type
	if t != nil && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) {
		elem = t.Elem()
	}

	for c.tokens.PeekKind() != jsontext.KindEndArray {
		if err := c.checkValue(elem); err != nil {
			return err
		}
	}
	_, err := c.readToken()
	return err
}

// checkObject consumes the rest of an object.
func (c checker) checkObject(t reflect.Type) error {
	var (
		elem   reflect.Type
		fields map[string]jsonField
	)
	if t != nil && t.Kind() == reflect.Map {
		elem = t.Elem()
	} else if t != nil && t.Kind() == reflect.Struct {
		fields = jsonFields(t)
	}

	seen := map[string]string{} // folded key → key
	for {
		before := c.tokens.InputOffset()
		token, err := c.readToken()
		if err != nil || token.Kind() == jsontext.KindEndObject {
			return err
		}

		key := token.String()
		field, known := fields[key] // try the exact key first, because folding a key takes longer
		folded := field.folded
		if !known {
			folded = foldJSONKey(key)
			field, known = fields[folded]
		}

		switch earlier, repeated := seen[folded]; {
		case repeated && earlier == key:
			return errorAt(c.offsetOfKey(before), "second key %s", quoteShortenedKey(key))
		case repeated:
			return errorAt(c.offsetOfKey(before), "keys %s and %s differ only by case", quoteShortenedKey(earlier), quoteShortenedKey(key))
		case known && field.name != key:
			return errorAt(c.offsetOfKey(before), "key %s must be written %q", quoteShortenedKey(key), field.name)
		}
		seen[folded] = key

		if fields != nil {
			elem = field.typ
		}
		if err := c.checkValue(elem); err != nil {
			return err
		}
	}
}

func (c checker) readToken() (jsontext.Token, error) {
	token, err := c.tokens.ReadToken()
	if err == nil {
		return token, nil
	}

	// The text of the whole error is not used, because it may contain a very long key from data.
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return token, errorAt(int(syntax.ByteOffset), "wrong syntax: %s", syntax.Err)
	}
	return token, errorAt(len(c.data), "wrong syntax: no value")
}

// offsetOfKey returns the offset of the key that follows the offset from.
func (c checker) offsetOfKey(from int64) int { return int(from) + bytes.IndexByte(c.data[from:], '"') }

func errorAt(offset int, format string, args ...any) error {
	return fmt.Errorf("%w at byte %d: %s", ErrBad, offset, fmt.Sprintf(format, args...))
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
