package e2e

import "strings"

// checkMessagesInFrench checks that the keys of a real daemon lead to French texts, and that times follow the browser's
// region.
func (b *browser) checkMessagesInFrench(agent string) {
	t := b.t
	speak := func(accept, lang string) {
		b.must("Emulation.setUserAgentOverride", event{"userAgent": agent, "acceptLanguage": accept}, nil)
		b.run(`document.documentElement.lang = ''`)
		b.must("Page.reload", nil, nil)
		b.await("the language", `document.documentElement.lang === '`+lang+`'`)
	}
	const afternoon = `import('/ui/text.js').then(({ clock }) => clock(new Date(2020, 0, 2, 15, 4)))`
	for accept, want := range map[string]string{"en-GB": "2 Jan, 15:04", "en-US": "Jan 2, 03:04"} {
		speak(accept, "en")
		if got := b.text(afternoon); !strings.HasPrefix(got, want) {
			t.Errorf("a time in %s is %q, want %q", accept, got, want)
		}
	}

	speak("fr-CA", "fr")
	say := func(code string) string {
		return b.text(`Promise.all([import('/ui/api.js'), import('/ui/words.js')]).then(async ([api, { said, titleOf }]) => ` + code + `)`)
	}
	findings := say(`(await api.all('doctor')).map(f => titleOf(f) + ' = ' + said(f)).join('\n')`)
	if !strings.Contains(findings, "Connexions vers cet ordinateur = Les autres ordinateurs ne peuvent pas") || !strings.Contains(findings, "Disque = ") ||
		strings.Contains(findings, "en anglais") || strings.Contains(findings, "NaN") {
		t.Errorf("the findings are not all French:\n%s", findings)
	}
	for request, want := range map[string]string{
		`'limits', { max_up: 1 }`:  "Cette limite est trop basse. Choisissez au moins 16,4 ko par seconde, ou aucune limite.",
		`'shares', { path: 'a' }`:  "Saisissez le chemin entier",
		`'limits', { unknown: 1 }`: "p2pshare ne peut pas utiliser ce qui a été saisi. Détails (en anglais)\u00a0: the body is not as expected",
	} {
		if got := say(`api.post(` + request + `).then(() => 'no error', said)`); !strings.HasPrefix(got, want) {
			t.Errorf("the error of %s is %q, want %q", request, got, want)
		}
	}
}
