package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// screenshots makes the tests of the web interface write the screenshots for the manual. everyLook writes a
// screenshot of each view in each look:
//
//	TESTS=soak go test ./cli/tests/e2e -run 'TestTasksBy/en|TestTasksWith|TestScreenshotOf' -args -screenshots $PWD/cli/web/screenshots &&
//	pngquant --force --ext .png --strip --nofs 128 cli/web/screenshots/*.png
var (
	screenshots = flag.String("screenshots", "", "write screenshots of the web interface into this directory")
	everyLook   = flag.Bool("every-look", false, "with -screenshots: both colour schemes in all sizes")
)

type appearance struct {
	name          string
	width, height int
	phone         bool
	scheme        string
}

// appearances lists the window sizes and color schemes. The long set checks the first three, which have each size and each
// scheme.
var appearances = []appearance{
	{"desktop", 1280, 720, false, "light"},
	{"phone", 390, 844, true, "dark"},
	narrow,
	{"desktop-dark", 1280, 720, false, "dark"},
	{"phone-light", 390, 844, true, "light"},
}

var narrow = appearance{"narrow", 320, 640, true, "light"} // WCAG 2.2, 1.4.10: no scrolling in two directions

// checkAllLooks checks the page in each of looks, and then restores the desktop look.
func checkAllLooks(b *lab.Chromium, name string) {
	b.T.Helper()
	b.Must("Page.bringToFront", nil, nil) // tabs in the background are not drawn
	b.Run(`for (const e of document.querySelectorAll('#told')) e.textContent = ''`)
	for _, l := range appearances[:testset.Count(3, 3, len(appearances))] {
		checkLook(b, name, l)
		if *everyLook {
			saveScreenshot(b, name+"-"+l.name)
		}
	}
	if nameless := findElementsWithoutName(b); len(nameless) > 0 {
		b.T.Errorf("%s: a screen reader has no name for %v", name, nameless)
	}
	setScreen(b, 1280, 720, false, "light")
	if found := runAxe(b); found != "" {
		b.T.Errorf("%s: axe-core finds:\n%s", name, found)
	}
}

func saveScreenshot(b *lab.Chromium, name string) {
	b.T.Helper()
	if *screenshots == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), b.Screenshot(), 0o644); err != nil {
		b.T.Fatal(err)
	}
}

// checkLook checks the view that is open, in one appearance.
func checkLook(b *lab.Chromium, name string, l appearance) {
	b.T.Helper()
	setScreen(b, l.width, l.height, l.phone, l.scheme)
	b.Await("the layout", fmt.Sprintf(`innerWidth === %d && matchMedia('(prefers-color-scheme: %s)').matches`, l.width, l.scheme))
	for _, rule := range rules {
		if found := b.Text("(() => { const phone = " + fmt.Sprint(l.phone) + ";" + lookScript + rule.script + "})()"); found != "" {
			b.T.Errorf("%s on a %s: %s:\n%s", name, l.name, rule.what, found)
		}
	}
}

// axeCore is https://github.com/dequelabs/axe-core, which npm ci installs.
const axeCore = "testdata/axe/node_modules/axe-core/axe.min.js"

// runAxe returns the problems that axe-core finds. It returns nothing if axe-core is not installed, or if the
// page is neither the web interface nor the page for links, and has no folder view.
func runAxe(b *lab.Chromium) (found string) {
	b.T.Helper()
	script, err := os.ReadFile(axeCore)
	if err != nil {
		b.T.Logf("run npm ci in cli/tests/e2e/testdata/axe to look for more: %v", err)
		return ""
	}
	if b.Text(`String(!!document.querySelector('#dialog, #main, .fv'))`) != "true" {
		return ""
	}
	if b.Text(`typeof axe`) == "undefined" {
		b.Run(string(script))
	}
	return b.Text(`axe.run(document, { resultTypes: ['violations'] }).then(({ violations, passes }) => passes.length ?
		violations.map(v => v.id + ': ' + v.nodes.slice(0, 3).map(n => n.html.slice(0, 150)).join('; ')).join('\n') : 'nothing was looked at')`)
}

// lookScript is the common part of all rules. seen contains the visible elements.
const lookScript = `
const dialog = [...document.querySelectorAll('dialog[open]')].pop()
const seen = [...(dialog ?? document.body).querySelectorAll('*')].filter(e => e.checkVisibility() && !e.closest('.skip, noscript, option'))
const brief = list => list.slice(0, 10).map(x => x.e.outerHTML.slice(0, 90) + ' ' + (x.why ?? '')).join('\n')
`

// rules lists scripts that return the elements which break a rule.
var rules = []struct{ what, script string }{
	{"wider than the screen", `
const wide = seen.filter(e => !e.closest('svg, nav') && e.getBoundingClientRect().right > innerWidth + 1)
return brief(wide.map(e => ({ e }))) + (document.documentElement.scrollWidth > innerWidth ? 'the page scrolls sideways' : '') +
	(innerWidth >= 390 && [...document.querySelectorAll('nav')].some(e => e.scrollWidth > e.clientWidth) ? 'the sections do not fit' : '')`},

	// The elements to press; for a checkbox or radio button, this is the label. WCAG exempts a link in a sentence.
	{"too small to press", `
const least = phone ? 40 : 34
return brief(seen.filter(e => e.matches('button, a:not(.text-box a), input:not([type=file], [type=checkbox], [type=radio]), select, summary, label:has([type=checkbox], [type=radio])'))
	.map(e => ({ e, r: e.getBoundingClientRect() })).filter(x => x.r.height < least || x.r.width < least)
	.map(x => ({ e: x.e, why: x.r.width + ' by ' + x.r.height })))`},

	{"no room for the name of a row", `
return brief(seen.filter(e => e.matches('.head > .text') && e.offsetWidth < 110).map(e => ({ e, why: e.offsetWidth })))`},

	{"headings that skip a level", `
let last = dialog ? 1 : 0
return brief(seen.filter(e => e.matches('h1, h2, h3, h4')).filter(e => {
	const before = last
	last = Number(e.tagName[1])
	return last > before + 1
}).map(e => ({ e })))`},

	{"text below 12 pixels", `
return brief(texts().map(e => {
	const svg = e.closest('svg')
	const scale = svg ? svg.getBoundingClientRect().width / svg.viewBox.baseVal.width : 1
	return { e, why: parseFloat(getComputedStyle(e).fontSize) * scale }
}).filter(x => x.why < 12))
function texts() { return seen.filter(e => [...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())) }`},

	// Contrast as defined in WCAG 2.2. All text must have at least 4.5, regardless of its size.
	{"contrast below 4.5", `
const paint = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true })
const rgba = color => {
	paint.clearRect(0, 0, 1, 1)
	paint.fillStyle = color
	paint.fillRect(0, 0, 1, 1)
	const [r, g, b, a] = paint.getImageData(0, 0, 1, 1).data
	return [r, g, b, a / 255]
}
const over = (top, under) => [0, 1, 2].map(i => top[i] * top[3] + under[i] * (1 - top[3])).concat(1)
const chain = e => e ? [...chain(e.parentElement), e] : []
const behind = e => chain(e).reduce((color, x) => over(rgba(getComputedStyle(x).backgroundColor), color), [255, 255, 255, 1])
const light = c => {
	const [r, g, b] = c.map(v => v / 255).map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
	return 0.2126 * r + 0.7152 * g + 0.0722 * b
}
const bad = []
let looked = 0
for (const e of seen) {
	const style = getComputedStyle(e)
	const colors = []
	if ([...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())) colors.push(e.closest('svg') ? style.fill : style.color)
	if (e.matches('input, select')) colors.push(style.color)
	if (e.placeholder) colors.push(getComputedStyle(e, '::placeholder').color)
	for (const color of colors) {
		looked++
		const under = behind(e)
		const text = rgba(color)
		text[3] *= chain(e).reduce((o, x) => o * getComputedStyle(x).opacity, 1)
		const [a, b] = [light(over(text, under)), light(under)]
		const ratio = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05)
		if (ratio < 4.5) bad.push({ e, why: ratio.toFixed(2) + ': ' + color + ' on ' + under.slice(0, 3).map(Math.round) })
	}
}
return brief(bad) + (looked < 3 ? 'nothing was looked at' : '')`},

	{"it moves, though reduced motion is asked for", `
return brief(document.getAnimations().filter(a => a.playState === 'running').map(a => ({ e: a.effect.target, why: a.animationName ?? a.transitionProperty })))`},
}

// named lists the roles that need an accessible name for screen readers.
var named = []string{"button", "link", "textbox", "searchbox", "combobox", "checkbox", "spinbutton", "progressbar", "image", "list",
	"dialog", "navigation", "heading"}

// findElementsWithoutName returns the elements in the browser's accessibility tree that lack a name.
func findElementsWithoutName(b *lab.Chromium) (found []string) {
	b.T.Helper()
	var tree struct {
		Nodes []struct {
			Ignored          bool
			Role, Name       struct{ Value any }
			BackendDOMNodeID int
		}
	}
	b.Must("Accessibility.getFullAXTree", nil, &tree)
	pressed := 0
	for _, n := range tree.Nodes {
		role, _ := n.Role.Value.(string)
		name, _ := n.Name.Value.(string)
		if n.Ignored || !slices.Contains(named, role) {
			continue
		}
		if role == "button" || role == "link" {
			pressed++
		}
		if strings.TrimSpace(name) == "" {
			found = append(found, fmt.Sprintf("%s %s", role, readOuterHTML(b, n.BackendDOMNodeID)))
		}
	}
	if pressed == 0 {
		b.T.Error("the accessibility tree has nothing to press: nothing was looked at")
	}
	return found
}

func readOuterHTML(b *lab.Chromium, backend int) string {
	b.T.Helper()
	var r struct{ OuterHTML string }
	b.Must("DOM.getOuterHTML", lab.Event{"backendNodeId": backend}, &r)
	return r.OuterHTML[:min(len(r.OuterHTML), 100)]
}

// setScreen sets the window size and the color scheme.
func setScreen(b *lab.Chromium, width, height int, phone bool, scheme string) {
	b.T.Helper()
	scale := 1
	if phone && *screenshots != "" { // drawing four times the pixels is slow
		scale = 2
	}
	b.Must("Emulation.setDeviceMetricsOverride", lab.Event{"width": width, "height": height, "deviceScaleFactor": scale, "mobile": phone}, nil)
	b.SetMedia(scheme, "reduce")
}
