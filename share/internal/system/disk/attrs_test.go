package disk

import (
	"bytes"
	"errors"
	"math"
	"testing"
)

func TestParseAttrsRefuses(t *testing.T) {
	for _, good := range []string{
		`{"path":"a","mtime":0,"mode":0}`,
		`{"path":"a\",\"mtime\":1","mtime":7258118399999999999,"mode":511}`,
	} {
		if a, err := parseAttrs([]byte(good + "\n")); err != nil || string(AppendAttrs(nil, a)) != good+"\n" {
			t.Errorf("parseAttrs(%s) = %+v, %v", good, a, err)
		}
	}
	for what, line := range map[string]string{
		"nothing":            "",
		"no JSON":            "x",
		"no path":            `{"mtime":0,"mode":0}`,
		"no mode":            `{"path":"a","mtime":0}`,
		"a parent":           `{"path":"../a","mtime":0,"mode":420}`,
		"an absolute path":   `{"path":"/a","mtime":0,"mode":420}`,
		"a quote unescaped":  `{"path":"a"b","mtime":0,"mode":420}`,
		"white space":        `{"path":"a", "mtime":0,"mode":420}`,
		"another key":        `{"path":"a","mtime":0,"mode":420,"uid":0}`,
		"a key twice":        `{"path":"a","mtime":0,"mtime":0,"mode":420}`,
		"keys out of order":  `{"path":"a","mode":420,"mtime":0}`,
		"before 1970":        `{"path":"a","mtime":-1,"mode":420}`,
		"after 2200":         `{"path":"a","mtime":7258118400000000000,"mode":420}`,
		"beyond int64":       `{"path":"a","mtime":9223372036854775808,"mode":420}`,
		"a fraction":         `{"path":"a","mtime":1.5,"mode":420}`,
		"a leading zero":     `{"path":"a","mtime":01,"mode":420}`,
		"a sign":             `{"path":"a","mtime":+1,"mode":420}`,
		"setuid":             `{"path":"a","mtime":0,"mode":2541}`,
		"Go's setuid":        `{"path":"a","mtime":0,"mode":8388608}`,
		"a negative mode":    `{"path":"a","mtime":0,"mode":-1}`,
		"a mode as text":     `{"path":"a","mtime":0,"mode":"0644"}`,
		"two things a line":  `{"path":"a","mtime":0,"mode":0}{"path":"b","mtime":0,"mode":0}`,
		"a path not in NFC":  "{\"path\":\"e\u0301\",\"mtime\":0,\"mode\":420}",
		"a carriage return":  "{\"path\":\"a\",\"mtime\":0,\"mode\":420}\r",
		"a control in it":    "{\"path\":\"a\x1b\",\"mtime\":0,\"mode\":420}",
		"an escape not ours": `{"path":"\u0061","mtime":0,"mode":420}`,
	} {
		if a, err := parseAttrs([]byte(line + "\n")); !errors.Is(err, ErrBadAttrs) {
			t.Errorf("%s: parseAttrs(%s) = %+v, %v, want errBadAttrs", what, line, a, err)
		}
	}
}

func FuzzReadAttrs(f *testing.F) {
	f.Add([]byte("{\"path\":\"a\",\"mtime\":1767323045678000000,\"mode\":420}\n{\"path\":\"b\\\"\",\"mtime\":0,\"mode\":511}\n"))
	f.Add([]byte("{\"path\":\"b\",\"mtime\":0,\"mode\":0}\n{\"path\":\"a\",\"mtime\":0,\"mode\":0}\n"))
	f.Add([]byte("{\"path\":\"a\",\"mtime\":0,\"mode\":0}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var again []byte
		for a, err := range ReadAttrs(bytes.NewReader(data)) {
			if err != nil {
				if !errors.Is(err, ErrBadAttrs) {
					t.Fatalf("%q: %v, want errBadAttrs", data, err)
				}
				return
			}
			if !a.Fits() || a.FileMode(false)&^0o666 != 0 || a.FileMode(true)&^0o777 != 0 || a.FileMode(false)&0o600 != 0o600 {
				t.Fatalf("%q is accepted as %+v", data, a)
			}
			again = AppendAttrs(again, a)
		}
		if !bytes.Equal(again, data) {
			t.Fatalf("%q was read, and is written %q", data, again)
		}
	})
}

func TestSingleFileIgnoresATimeOutOfRange(t *testing.T) {
	for _, mtime := range []int64{math.MinInt64, -1, 0, attrsMtimeMax, math.MaxInt64} {
		if a := AttrsOfSingleFile(mtime, true, true); a.Path != "" {
			t.Errorf("AttrsOfSingleFile(%d) = %+v, want no time", mtime, a)
		}
	}
}
