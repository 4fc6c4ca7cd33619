package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// habit is how a user meets the web interface.
type habit struct {
	language string
	appearance
}

// user operates one window like a person: it finds controls by the text that they show, presses them with the
// mouse, and reads only what is visible. Tests give all texts in English; see translate.
type user struct {
	b       *lab.Chromium
	window  string
	session string
	habit   habit
	texts   map[string][]string // the texts of the user's language, by the outline of the English ones
	within  string              // text in the row or card to which the user attends; empty: the whole page
}

// newUser opens an address in a window of its own.
func newUser(b *lab.Chromium, h habit, address string) *user {
	b.T.Helper()
	window := b.NewWindow("about:blank")
	b.Attach(window)
	u := &user{b: b, window: window, session: b.Session(), habit: h, texts: map[string][]string{}}
	pairTexts(readLanguage(b.T, "en"), readLanguage(b.T, h.language), u.texts)
	setScreen(b, h.width, h.height, h.phone, h.scheme)
	b.Must("Emulation.setUserAgentOverride", lab.Event{"userAgent": b.Text(`navigator.userAgent`), "acceptLanguage": h.language}, nil)
	b.Must("Page.setInterceptFileChooserDialog", lab.Event{"enabled": true}, nil)
	b.Open(address)
	return u
}

func (u *user) leave() { u.b.Must("Target.closeTarget", lab.Event{"targetId": u.window}, nil) }

func readLanguage(t testing.TB, language string) (texts any) {
	t.Helper()
	data, err := os.ReadFile("../../language/" + language + ".json")
	if err == nil {
		err = json.Unmarshal(data, &texts)
	}
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

var (
	textChoice = regexp.MustCompile(`\{\w+\|(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\}`) // a part that depends on a value
	textValue  = regexp.MustCompile(`\{\w*\}`)
)

// pairTexts adds the texts of a language to pairs. Their keys are the English texts with {} for each value, and with
// ~ for each part that depends on one.
func pairTexts(english, other any, pairs map[string][]string) {
	switch e := english.(type) {
	case map[string]any:
		for key := range e {
			pairTexts(e[key], other.(map[string]any)[key], pairs)
		}
	case string:
		outline := textValue.ReplaceAllString(textChoice.ReplaceAllString(e, "~"), "{}")
		pairs[outline] = append(pairs[outline], textChoice.ReplaceAllString(other.(string), "{}"))
	}
}

// translate returns a regular expression for an English text in the user's language. "Send to {}" stands for that
// text with any value, and a final * for the texts that begin so. Other texts, such as names, stay as they are.
func (u *user) translate(english string) string {
	u.b.T.Helper()
	texts := u.texts[english]
	if start, cut := strings.CutSuffix(english, "*"); cut {
		for outline, some := range u.texts {
			if strings.HasPrefix(outline, start) {
				texts = append(texts, some...)
			}
		}
		if texts == nil {
			u.b.T.Fatalf("no text begins with %q", start)
		}
	}
	if texts == nil {
		return regexp.QuoteMeta(english)
	}
	var patterns []string
	for _, text := range texts {
		patterns = append(patterns, strings.ReplaceAll(regexp.QuoteMeta(textValue.ReplaceAllString(text, "\x00")), "\x00", ".*"))
	}
	return "(?:" + strings.Join(patterns, "|") + ")"
}

// at returns the user with attention to the smallest row or card that shows a text.
func (u user) at(english string) *user {
	u.within = u.translate(english)
	return &u
}

// turn directs the browser's further calls to the user's window.
func (u *user) turn() *lab.Chromium {
	u.b.UseSession(u.session)
	return u.b
}

// lookUp returns JavaScript for the smallest visible element that matches a selector and whose text matches a regular
// expression. An open dialog hides everything else.
func (u *user) lookUp(selector, pattern string) string {
	return fmt.Sprintf(`(() => {
		const find = (root, selector, pattern) => {
			const all = [...root.querySelectorAll(selector)].filter(e => new RegExp(pattern).test(e.innerText?.trim() ?? '') && e.checkVisibility() && !e.closest('.unseen, .skip'))
			return all.filter(e => !all.some(other => other !== e && e.contains(other)))
		}
		const page = document.querySelector('dialog[open]') ?? document.documentElement, row = %s
		return (row ? find(page, 'li, .card, .notice', row) : [page]).flatMap(root => find(root, %s, %s))[0]
	})()`, lab.QuoteJS(u.within), lab.QuoteJS(selector), lab.QuoteJS(pattern))
}

const (
	controls  = "a, button, summary, label"
	uncovered = `(e => { const r = e?.getClientRects()[0]; return r && e.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2)) })`
)

func (u *user) findControl(english string) string {
	return u.lookUp(controls, `^`+u.translate(english)+`(\n|$)`)
}

// press scrolls to the control whose first line is a text, and clicks on it. If the control has moved meanwhile, the click
// has no effect, and press aims again.
func (u *user) press(english string) {
	u.b.T.Helper()
	u.click(english, u.findControl(english))
}

// choose presses an entry in the menu of a row.
func (u *user) choose(english string) {
	u.b.T.Helper()
	u.pressAll("⋯", english)
}

// unfold opens the row of a transfer with a click on its name.
func (u *user) unfold() {
	u.b.T.Helper()
	u.click("that opens the row", u.lookUp(".head:has([aria-expanded=false]) h3", ""))
}

// click is press for the element that some JavaScript finds.
func (u *user) click(name, find string) {
	u.b.T.Helper()
	b := u.turn()
	for range 10 {
		b.Await("the control "+name, `(e => {
			if (!e || e.ariaBusy) return false
			if (!`+uncovered+`(e)) e.scrollIntoView({ block: 'center' })
			const r = e.getClientRects()[0]
			window.aim = { e, at: [r.x + r.width / 2, r.y + r.height / 2] }
			return `+uncovered+`(e)
		})(`+find+`)`)
		var at [2]float64
		if err := b.Eval(`addEventListener('click', window.judge ??= event => {
			aim.hit = aim.e.contains(event.target)
			if (!aim.hit) event.preventDefault(), event.stopPropagation()
		}, { capture: true, once: true }), aim.at`, &at); err != nil {
			b.T.Fatal(err)
		}
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			b.Must("Input.dispatchMouseEvent", lab.Event{"type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1}, nil)
		}
		var missed bool
		if err := b.Eval(`!!window.aim && !aim.hit`, &missed); err != nil || !missed { // Eval fails if the click replaces the page
			return
		}
	}
	b.T.Fatalf("%s does not stand still", name)
}

// pressAll presses several controls, one after the other.
func (u *user) pressAll(english ...string) {
	u.b.T.Helper()
	for _, text := range english {
		u.press(text)
	}
}

// findShare opens the shares of the only other device, which must have one of this name.
func (u *user) findShare(name string) {
	u.b.T.Helper()
	u.press("People")
	u.turn().Await("its number of shares", `/· \d/.test(document.querySelector('#people-list .meta')?.textContent)`)
	u.choose("See shares")
	u.sees(name)
}

// downloadShare downloads a share of the only other device.
func (u *user) downloadShare(name string) {
	u.b.T.Helper()
	u.findShare(name)
	u.click("that ticks "+name, rowOf(name)+`?.querySelector('label')`)
	u.click("that downloads it", `document.querySelector('.fv-download')`)
}

// fill replaces the text in the field with a label.
func (u *user) fill(label, text string) {
	u.b.T.Helper()
	u.press(label)
	u.b.Run(`document.activeElement.select()`)
	u.b.TypeText(text)
}

// pick selects an entry of the list with a label. The list itself is drawn by the system, so it can't be clicked.
func (u *user) pick(label, entry string) {
	u.b.T.Helper()
	u.turn().Await(label+": "+entry, `(list => {
		const option = [...list?.options ?? []].find(o => new RegExp(`+lab.QuoteJS(`^`+u.translate(entry)+`$`)+`).test(o.text))
		return option && !list.ariaBusy && (option.selected = true) && list.dispatchEvent(new Event('change', { bubbles: true }))
	})(`+u.findControl(label)+`?.control)`)
}

// chooseFiles presses a control that opens the browser's dialog for files, and selects some there.
func (u *user) chooseFiles(control string, paths ...string) {
	u.b.T.Helper()
	u.press(control)
	u.b.Must("DOM.setFileInputFiles", lab.Event{"files": paths, "backendNodeId": u.b.AwaitFileChooser()}, nil)
}

// dropFiles drags files onto a control.
func (u *user) dropFiles(control string, paths ...string) {
	u.b.T.Helper()
	u.turn().Await("the control "+control, `window.target = `+u.findControl(control))
	var box struct{ X, Y, Width, Height float64 }
	if err := u.b.Eval(`target.scrollIntoView({ block: 'center' }), target.getBoundingClientRect().toJSON()`, &box); err != nil {
		u.b.T.Fatal(err)
	}
	u.b.DropFilesAt(box.X+box.Width/2, box.Y+box.Height/2, paths...)
}

// sees waits until a text is on the page, and returns the text of its element.
func (u *user) sees(english string) string {
	u.b.T.Helper()
	return u.seesMatch(u.translate(english))
}

func (u *user) seesMatch(pattern string) string {
	u.b.T.Helper()
	u.turn().Await(pattern+" at "+u.within, `window.seen = `+u.lookUp("*", pattern)+`?.innerText`)
	return u.b.Text(`seen`)
}

// watch is like sees, for a message that is shown only for a while. Call it before the cause, and its result afterwards.
func (u *user) watch(english string) (await func()) {
	u.b.T.Helper()
	return u.turn().Watch(english, u.lookUp(".told, p", u.translate(english)))
}

// seesAtOnce is like sees, but the text must be on the screen without scrolling, and nothing may cover it.
func (u *user) seesAtOnce(english string) {
	u.b.T.Helper()
	u.turn().Await(english+" on the screen, at "+u.within, uncovered+`(`+u.lookUp("main *", u.translate(english))+`)`)
}

// seesQRAtOnce waits until the QR code of a link is drawn, and is on the screen without scrolling.
func (u *user) seesQRAtOnce() {
	u.b.T.Helper()
	u.turn().Await("a QR code at "+u.within, `(e => e?.naturalWidth > 0 && `+uncovered+`(e))(`+u.lookUp("main img.qr", "")+`)`)
}

func (u *user) enlargeQR() {
	u.b.T.Helper()
	u.click("that shows a QR code", u.lookUp("button:has(img.qr)", ""))
}

// misses waits until no dialog is open, and a text is not on the page.
func (u *user) misses(english string) {
	u.b.T.Helper()
	u.turn().Await("the absence of "+english, `!document.querySelector('dialog[open]') && !`+u.lookUp("main *", u.translate(english)))
}

// readField returns the value of the first visible field that matches a regular expression.
func (u *user) readField(pattern string) string {
	u.b.T.Helper()
	u.turn().Await("a field with "+pattern, `window.seen = [...(document.querySelector('dialog[open]') ?? document).querySelectorAll('input')]
		.find(e => e.checkVisibility() && new RegExp(`+lab.QuoteJS(pattern)+`).test(e.value))?.value`)
	return u.b.Text(`seen`)
}

// open presses a link that opens a tab, runs look there, and closes the tab.
func (u *user) open(link string, look func()) {
	u.b.T.Helper()
	u.press(link)
	tab := u.b.AwaitTab(u.b.Text(u.findControl(link) + `.href`))
	u.b.InTab(tab, look)
	u.b.Must("Target.closeTarget", lab.Event{"targetId": tab}, nil)
}

// manualScreenshots lists the screenshots that the manual shows.
var manualScreenshots = []string{"send-desktop", "pictures-desktop", "get-phone", "share-desktop", "people-desktop", "group-desktop", "settings-desktop", "synced-desktop"}

// showUsualHomes is JavaScript that writes the directories of makeShortDir as /home/ann and /home/bob.
var showUsualHomes = `{
	window.replaced = []
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
	while (texts.nextNode()) {
		const text = texts.currentNode, usual = text.data.replace(new RegExp(` + lab.QuoteJS(regexp.QuoteMeta(os.TempDir())+`/(ann|bob)\d+`) + `, 'g'), '/home/$1')
		if (usual !== text.data) replaced.push([text, text.data]), text.data = usual
	}
}`

// check checks how the user's screen looks, with the rules that apply to all views.
func (u *user) check(name string) {
	u.b.T.Helper()
	b := u.turn()
	checkLook(b, name, u.habit.appearance)
	if file := name + "-" + u.habit.name; u.habit.language == "en" && slices.Contains(manualScreenshots, file) {
		b.Run(`document.getElementById('told').textContent = ''`)
		b.Must("Input.dispatchMouseEvent", lab.Event{"type": "mouseMoved", "x": 0, "y": 0}, nil) // no control is highlighted
		b.Run(`Promise.allSettled(document.getAnimations().filter(a => a.transitionProperty).map(a => a.finished))`)
		b.Run(showUsualHomes)
		saveScreenshot(b, file)
		b.Run(`for (const [text, data] of replaced) text.data = data`)
	}
	if *everyLook {
		for _, l := range appearances {
			checkLook(b, name, l)
			saveScreenshot(b, name+"-"+l.name+"-"+u.habit.language)
		}
		checkLook(b, name, u.habit.appearance)
		saveScreenshot(b, name+"-"+u.habit.name+"-"+u.habit.language)
	}
	if found := runAxe(b); found != "" {
		b.T.Errorf("%s: axe-core finds:\n%s", name, found)
	}
}
