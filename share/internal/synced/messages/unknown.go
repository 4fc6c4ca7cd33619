package messages

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"iter"
	"reflect"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// A later release may add fields to a version. This one stores them and passes them on, because each stamp reaches a device only
// once. They are handled here, and not by JSON methods of index.Version, so that other lines are not parsed twice.

// UnknownBytesMax is the length of all unknown fields of a version.
const UnknownBytesMax = 1024

// versionFields has the JSON names of the fields of a version.
var versionFields = sync.OnceValue(func() map[string]bool {
	known := map[string]bool{}
	for field := range reflect.TypeFor[index.Version]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		known[cmp.Or(name, field.Name)] = true
	}
	return known
})

// FindUnknownFields returns the value of index.Version.Unknown for a line of a message or a journal, which is valid JSON.
func FindUnknownFields(line []byte) (string, error) {
	var unknown []byte
	for name, version := range splitObject(line) {
		if string(name) != "version" {
			continue
		}
		for name, value := range splitObject(version) {
			if !versionFields()[string(name)] && isFieldName(name) {
				unknown = append(unknown, `"`+string(name)+`":`+string(value)+","...)
			}
		}
	}
	if len(unknown) > UnknownBytesMax {
		return "", ErrMalformed
	}
	if unknown == nil {
		return "", nil
	}
	return string(unknown), strictjson.Decode(line, &struct{}{}) // the next device must accept the fields
}

// isFieldName reports whether a later release may use this name. Other names could be another spelling of a known one.
func isFieldName(name []byte) bool {
	return len(name) > 0 && len(bytes.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_")) == 0
}

// splitObject yields the names and the values of a valid JSON object, as they are written. The names have no quotes.
func splitObject(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		depth := 0
		start := 0
		colon := 0
		for i := 0; i < len(object); i++ {
			switch c := object[i]; {
			case c == '"':
				for i++; object[i] != '"'; i++ {
					if object[i] == '\\' {
						i++
					}
				}
			case c == '{' || c == '[':
				depth++
				if depth == 1 {
					start = i + 1
				}
			case depth > 1 && (c == '}' || c == ']'):
				depth--
			case depth == 1 && c == ':':
				colon = i
			case depth == 1 && colon > start && (c == ',' || c == '}'):
				name := bytes.TrimSpace(object[start:colon])
				start = i + 1
				if !yield(name[1:len(name)-1], bytes.TrimSpace(object[colon+1:i])) {
					return
				}
			}
		}
	}
}

// WriteLine writes a line of a message or a journal, and adds the unknown fields to its version.
func WriteLine(w io.Writer, line any, unknown string) error {
	text, err := json.Marshal(line)
	if err != nil {
		return err
	}
	if unknown != "" {
		const start = `"version":{` // no string contains this, because its quotes would be escaped
		text = bytes.Replace(text, []byte(start), []byte(start+unknown), 1)
	}
	_, err = w.Write(append(text, '\n'))
	return err
}
