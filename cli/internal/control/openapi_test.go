package control

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var update = flag.Bool("update", false, "write openapi.json anew")

// openAPIAbout is the introduction in openapi.json.
const openAPIAbout = `HTTP and JSON between the running peer of a home and its commands, pages and programs: on a unix socket in the home, and on TCP with the bearer token of the file api.token there, or the one that the daemon was given.

Each answer is one JSON object to who asks below /json, as the server of this description has it, or with the header Accept: application/json. Others get streams where an operation has x-lines: one JSON object a line, each of one of the kinds there, as it happens; an Error line ends an answer that failed. In application/vnd.p2pshare.frames, the answer to a request with stream, each Data line is followed by as many raw bytes as it says.

Answers may get new fields. Nothing is changed by GET. DELETE takes its fields in the query, and programs may instead send them as the JSON object x-request-body. Contents themselves are at /b3/HASH and /name/NAME. Programs on this machine need no token for /b3/HASH, unless the content is restricted.`

// openAPIOf returns the complete description of the API.
func openAPIOf(s *schemas) object {
	paths := s.paths()
	return object{
		"openapi":  "3.0.3",
		"info":     object{"title": "p2pshare control API", "version": "1", "description": openAPIAbout, "license": object{"name": "MIT"}},
		"servers":  []object{{"url": openAPIServer + api.ObjectPrefix, "description": "p2pshare status tells the address"}},
		"security": []object{{"token": []string{}}},
		"paths":    paths,
		"components": object{
			"schemas": s.all,
			"responses": object{"Refused": object{"description": "It failed, with a status that fits.",
				"content": object{"application/json": object{"schema": s.ofValue(fault.Error{})}}}},
			"securitySchemes": object{
				"token": object{"type": "http", "scheme": "bearer", "description": "the text of api.token in the home, or the token that the daemon was given"},
				"code":  object{"type": "apiKey", "in": "header", "name": "Authorization", "description": "Code, a blank, and the code of a Session"},
			},
		},
	}
}

// TestOpenAPIHasEveryRoute checks that openapi.json has all routes and no others.
func TestOpenAPIHasEveryRoute(t *testing.T) {
	var inFile, served []string
	ids := map[string]bool{}
	for path, methods := range described().Paths {
		for method, op := range methods {
			inFile = append(inFile, strings.ToUpper(method)+" "+path)
			if op.ID == "" || ids[op.ID] {
				t.Errorf("%s %s: the operation ID %q is empty or not the only one", method, path, op.ID)
			}
			ids[op.ID] = true
		}
	}
	for _, r := range listRoutes(t) {
		served = append(served, r.Method+" "+r.Path)
	}
	slices.Sort(inFile)
	slices.Sort(served)
	if diff := cmp.Diff(served, inFile); diff != "" {
		t.Errorf("openapi.json describes other operations than there are (-served +described):\n%s", diff)
	}
}

// TestOpenAPIHasTheTypes compares openapi.json with the description that is generated from the table of
// operations and from the Go types with their comments.
func TestOpenAPIHasTheTypes(t *testing.T) {
	testset.Slow(t)
	want := roundTrip(t, openAPIOf(readSource(t)))
	if *update {
		var b bytes.Buffer
		enc := json.NewEncoder(&b)
		enc.SetEscapeHTML(false)
		enc.SetIndent("", "  ")
		if err := enc.Encode(want); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile("openapi.json", b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	var file any
	if err := json.Unmarshal(openAPIFile, &file); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, file); diff != "" {
		t.Errorf("openapi.json differs from the types (-types +file); go test ./cli/internal/control -run OpenAPI -update\n%s", diff)
	}
}

// TestOpenAPIHasNoGoNames checks that openapi.json does not mention names from the source, because its
// readers do not know them.
func TestOpenAPIHasNoGoNames(t *testing.T) {
	goName := regexp.MustCompile(`\b(share|node|coord|control|fault)\.[A-Z]|\b[A-Z][a-z]+[A-Z]\w*|\b[a-z]+[A-Z]\w*`)
	known := []string{"WebDAV", "BitTorrent", "OpenAPI", "GiB", "MiB", "KiB", "IPv4", "IPv6"}
	for name, schema := range described().Components.Schemas {
		properties, _ := schema.(object)["properties"].(object)
		for field, property := range properties {
			about, _ := property.(object)["description"].(string)
			for _, word := range goName.FindAllString(about, -1) {
				if described().Components.Schemas[word] == nil && !slices.Contains(known, word) {
					t.Errorf("%s.%s is described by %s: %q", name, field, word, about)
				}
			}
		}
	}
}

func roundTrip(t *testing.T, v any) (back any) {
	t.Helper()
	data, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(data, &back)
	}
	if err != nil {
		t.Fatal(err)
	}
	return back
}
