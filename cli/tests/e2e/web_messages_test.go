package e2e

import (
	"strings"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// checkMessagesInFrench checks that the keys of a real daemon lead to French texts, and that times follow the browser's
// region.
func checkMessagesInFrench(b *lab.Chromium, agent string) {
	t := b.T
	speak := func(accept, lang string) {
		b.Must("Emulation.setUserAgentOverride", lab.Event{"userAgent": agent, "acceptLanguage": accept}, nil)
		b.Run(`document.documentElement.lang = ''`)
		b.Must("Page.reload", nil, nil)
		b.Await("the language", `document.documentElement.lang === '`+lang+`'`)
	}
	const afternoon = `import('/ui/text.js').then(({ clock }) => clock(new Date(2020, 0, 2, 15, 4)))`
	for accept, want := range map[string]string{"en-GB": "2 Jan, 15:04", "en-US": "Jan 2, 03:04"} {
		speak(accept, "en")
		if got := b.Text(afternoon); !strings.HasPrefix(got, want) {
			t.Errorf("a time in %s is %q, want %q", accept, got, want)
		}
	}

	speak("fr-CA", "fr")
	say := func(code string) string {
		return b.Text(`Promise.all([import('/ui/api.js'), import('/ui/words.js')]).then(async ([api, { said, titleOf }]) => ` + code + `)`)
	}
	findings := say(`(await api.all('doctor')).map(f => titleOf(f) + ' = ' + said(f)).join('\n')`)
	if !strings.Contains(findings, "Connexions vers cet ordinateur = Les autres ordinateurs ne peuvent pas") || !strings.Contains(findings, "Disque = ") ||
		strings.Contains(findings, "en anglais") || strings.Contains(findings, "NaN") {
		t.Errorf("the findings are not all French:\n%s", findings)
	}
	for request, want := range map[string]string{
		`'limits', { max_up: 1 }`:  "Cette limite est trop basse. Choisissez au moins 16 Kio par seconde, ou aucune limite.",
		`'shares', { path: 'a' }`:  "Saisissez le chemin entier",
		`'limits', { unknown: 1 }`: "p2pshare ne peut pas utiliser ce qui a été saisi. Détails (en anglais)\u00a0: the body is not as expected",
	} {
		if got := say(`api.post(` + request + `).then(() => 'no error', said)`); !strings.HasPrefix(got, want) {
			t.Errorf("the error of %s is %q, want %q", request, got, want)
		}
	}
}
