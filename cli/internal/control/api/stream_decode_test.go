package api

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// Clients that go by the letter of OpenAPI send DELETE requests without a body.
func TestDeleteTakesFieldsFromItsQuery(t *testing.T) {
	type request struct {
		What    string `json:"what"`
		Literal bool   `json:"literal"`
	}
	for _, tt := range []struct {
		query, body string
		want        request
		ok          bool
	}{
		{"?what=a+b&literal=true", "", request{"a b", true}, true},
		{"?what=true&literal=0", "", request{"true", false}, true},
		{"?what=1", "", request{"1", false}, true},
		{"", `{"what":"a"}`, request{What: "a"}, true},
		{"?what=a&force=true", "", request{}, false},
		{"?what=a&what=b", "", request{}, false},
		{"?literal=perhaps", "", request{}, false},
	} {
		w := httptest.NewRecorder()
		got, ok := Decode[request](w, httptest.NewRequest("DELETE", "/api/v1/shares"+tt.query, strings.NewReader(tt.body)))
		if ok != tt.ok || (ok && got != tt.want) {
			t.Errorf("DELETE %s with the body %q: %+v, %v, %s", tt.query, tt.body, got, ok, w.Body)
		}
	}
	if _, ok := Decode[request](httptest.NewRecorder(), httptest.NewRequest("POST", "/api/v1/shares?what=a", nil)); ok {
		t.Error("POST takes its fields from the query")
	}
}
