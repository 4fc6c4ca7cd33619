package control

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// TestOpenAPIIsForGenerators checks that openapi.json has nothing that client generators do not support, or
// from which they create useless types.
func TestOpenAPIIsForGenerators(t *testing.T) {
	var whole object
	if err := json.Unmarshal(openAPIFile, &whole); err != nil {
		t.Fatal(err)
	}
	if version := whole["openapi"]; version != "3.0.3" {
		t.Errorf("OpenAPI %v: some generators read 3.0 only", version)
	}
	method := regexp.MustCompile(`^[a-z]+([A-Z][A-Za-z]*)?$`)
	names := map[string]string{} // names that differ only in how generators spell them would collide
	for path, methods := range described().Paths {
		for of, op := range methods {
			if !method.MatchString(op.ID) || names[strings.ToLower(op.ID)] != "" {
				t.Errorf("%s %s: %q is no name of a method, or another's", of, path, op.ID)
			}
			names[strings.ToLower(op.ID)] = path
			for status, answer := range op.Responses {
				as, isJSON := answer.Content["application/json"]
				if len(answer.Content) > 1 || (isJSON && refOf(as.Schema) == "" && path != pathOpenAPI) {
					t.Errorf("%s: the answer %s has several types, or one without a name", op.ID, status)
				}
			}
			if (of == "get" || of == "delete") && op.RequestBody.Content != nil {
				t.Errorf("%s: a %s has no body", op.ID, of)
			}
		}
	}
	for name, schema := range described().Components.Schemas {
		if names[strings.ToLower(name)] != "" || strings.HasSuffix(name, "Response") {
			t.Errorf("the schema %s is called as what generators make of an operation", name)
		}
		if closed := schema.(object)["additionalProperties"] == false; closed != strings.HasSuffix(name, "Request") {
			t.Errorf("the schema %s takes no new field: %v", name, closed)
		}
	}
	each(whole, func(schema object) {
		switch kind := schema["type"].(type) {
		case string:
			if (kind == "integer" && schema["format"] != "int64") || (kind == "array" && schema["items"] == nil) {
				t.Errorf("%v: integers are int64, and arrays have items", schema)
			}
		case []any:
			t.Errorf("%v has several types", schema)
		}
		if _, ok := schema["$ref"].(string); ok && len(schema) > 1 {
			t.Errorf("%v: what stands beside a reference does not count", schema)
		}
	})
}

// each calls fn for every object in v.
func each(v any, fn func(object)) {
	switch v := v.(type) {
	case object:
		fn(v)
		for _, of := range v {
			each(of, fn)
		}
	case []any:
		for _, of := range v {
			each(of, fn)
		}
	}
}

// TestOpenAPINamesItsServer checks that the description from a peer has the URL of that peer, so that
// generated clients connect to it.
func TestOpenAPINamesItsServer(t *testing.T) {
	home, s := startOffline(t)
	r, err := http.NewRequestWithContext(t.Context(), "GET", s.Listeners.URL()+pathOpenAPI, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+s.Listeners.token)
	for who, ask := range map[string]func(*http.Request) (*http.Response, error){
		"over TCP": new(http.Client).Do, "on the socket": connect(t, home).HTTP.Do,
	} {
		answer, err := ask(r.Clone(t.Context()))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		var got struct{ Servers []struct{ URL string } }
		if err := json.NewDecoder(answer.Body).Decode(&got); err != nil || !slices.Equal(got.Servers, []struct{ URL string }{{s.Listeners.URL() + api.ObjectPrefix}}) {
			t.Errorf("%s it names %v, %v, want %s", who, got.Servers, err, s.Listeners.URL()+api.ObjectPrefix)
		}
	}
}
