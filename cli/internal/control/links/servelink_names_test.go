package links

import "testing"

func TestPageNamesKeepEmoji(t *testing.T) {
	for _, name := range []string{"👩\u200d👩\u200d👧 Familie.png", "👩🏽\u200d🚀.jpg", "❤\ufe0f\u200d🔥", "1\ufe0f\u20e3 Urlaub.jpg", "Ä <b>.txt", "שלום"} {
		if got := escapeForPage(name); got != name {
			t.Errorf("escapeForPage(%q) = %q, want it as it is", name, got)
		}
	}
	for name, want := range map[string]string{"a\u202egpj.exe": `a\u202egpj.exe`, "pay\u200dpal": `pay\u200dpal`, "👩\u200dx": `👩\u200dx`, "a\ufe0f": `a\ufe0f`,
		"a\x1b[2J\xff": `a\x1b[2J\xff`, "\u2067x\u2069": `\u2067x\u2069`, "": ""} {
		if got := escapeForPage(name); got != want {
			t.Errorf("escapeForPage(%q) = %q, want %q", name, got, want)
		}
	}
}
