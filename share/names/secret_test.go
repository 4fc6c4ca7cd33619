package names

import (
	"strings"
	"testing"
)

func TestFindSecret(t *testing.T) {
	const phrase = "legal winner thank year wave sausage worth useful legal winner thank yellow"
	for want, texts := range map[Secret][]string{
		SecretCode: {"4821-guitar-river-lamp", "4821 guitar river lamp", "the code is 4821-guitar-river-lamp, thanks"},
		SecretCodePart: {
			"4821 guitar river lamp Downloads", "48 21 guitar river lamp", "4O21-guitar-river-lamp", "4821-guitar-river",
			"guitar river lamp 4821", "Hi Bob 4821 guitr river lamp thanks", "٤٨٢١-guitar-river-lamp",
			"۴۸۲۱ guitar river lamp", "4821-guitar-river-lamp.txt", "4821-guitar", "4821 guitar riverr",
		},
		SecretCodeWords: {"guitar river lamp", "guitar-river-lamp", "summer beach party", "organ-hungry-shaftx", "organhungryshaft"},
		SecretLink:      {"http://192.168.1.5:8080/#k3v9", "see HTTPS://example.org/a.jpg", "192.168.1.5:8080/#k3v9", "example.org/p/#k3v9", "<p2pshare:a.txt/k3v9>"},
		SecretPhrase:    {phrase, "my phrase: " + phrase, strings.Replace(phrase, "wave", "wvae", 1), "1. " + strings.ReplaceAll(phrase, " ", " 2. ")},
		SecretKey: {"p2pshare-key-" + strings.Repeat("a2", 16), "P2PSHARE-KEY-" + strings.Repeat("A2", 15),
			"recovery key: " + strings.Repeat("9f3c ", 16), RecoveryKeyPrefix + strings.Repeat("9f3c", 16), RecoveryKeyPrefix + strings.Repeat("9f3c", 15)},
		SecretInvitation: {"*p2pshare-invite-eyJ2IjoxfQ*"},
		SecretGroupLink:  {"p2pshare-group-eyJ2IjoxfQ"},
		"": {
			"", "4821", "guitar", "user.key", "guitar river.jpg", "read only", "2024 summer beach party", "2024-06-12 beach walk", "20240612 beach walk", "01 love song",
			"4821 guitar river.jpg", "summer beach photos", "101 love song.opus", "IMG 4821", "photo 4821", "Holiday 2026", "p2pshare-key-notes", "recovery plan",
			"guitar-river", "annual report", "1080 video", "room 101 floor plan", "p2pshare: notes", "http server", "ann/#1.txt",
			"48213", "48213 report", "10:30", "1040 income", "4821 invoices",
			"a letter that we wrote to the city about the noise from the road near our house",
		},
	} {
		for _, text := range texts {
			if got := FindSecret(text); got != want {
				t.Errorf("FindSecret(%q) = %q, want %q", text, got, want)
			}
		}
	}
}

func TestQueryWithAPartOfAKeyIsSecret(t *testing.T) {
	key := strings.Repeat("9f3c21ab", 8)
	for text, want := range map[string]Secret{key[:63] + "O": SecretCodePart, key[:32]: SecretCodePart, "report 9f3c21ab": "", "family photo album": ""} {
		if q, err := ParseQuery(text); err != nil || q.Secret != want {
			t.Errorf("ParseQuery(%q) has the secret %q, %v, want %q", text, q.Secret, err, want)
		}
	}
}
