package human

import "testing"

func TestAliasText(t *testing.T) {
	const id = "12D3KooWRawPbxPtP1eZaJpumGnyWX2DcUyd3RQnydr3eAto4Az7"
	for alias, want := range map[string]string{
		"ann": "ann", "": "?", "  ": "?", "ann's  laptop\n": "ann's laptop", "\x1b[31m": `\x1b[31m`,
		"ann  " + id: "ann 12D3KooWRawPbxPtP1eZaJpumGn…",
	} {
		if got := Alias(alias); got != want {
			t.Errorf("Alias(%q) = %q, want %q", alias, got, want)
		}
	}
}
