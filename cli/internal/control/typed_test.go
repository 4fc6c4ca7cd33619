package control

import "testing"

func (l *live) typedTexts(t *testing.T) {
	for text, want := range map[string]bool{"4821 guitar rivr lamp": true, "4821-guitar": false, "48213": false, "10:30": false} {
		if got := askAnn[Typed](l, pathTyped, 200, TypedRequest{Text: text}).IsCode; got != want {
			t.Errorf("%q is a code: %t, want %t", text, got, want)
		}
	}
	l.ask(l.client.HTTP, "POST", pathTyped, 400, `{"text":1}`)
}
