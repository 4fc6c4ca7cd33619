package lab

import (
	"strings"
	"time"
)

// Press presses keys by name: "Tab", "Enter", "Shift+Tab", " ".
func (b *Chromium) Press(keys ...string) {
	b.T.Helper()
	codes := map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, " ": 32}
	for _, k := range keys {
		modifiers := 0
		name, shifted := strings.CutPrefix(k, "Shift+")
		if shifted {
			modifiers = 8
		}
		code := name
		if name == " " {
			code = "Space"
		}
		p := Event{"type": "keyDown", "key": name, "code": code, "windowsVirtualKeyCode": codes[name], "modifiers": modifiers}
		switch name {
		case "Enter":
			p["text"] = "\r"
		case " ":
			p["text"] = " "
		}
		b.Must("Input.dispatchKeyEvent", p, nil)
		b.Must("Input.dispatchKeyEvent", Event{"type": "keyUp", "key": name, "code": code, "windowsVirtualKeyCode": codes[name], "modifiers": modifiers}, nil)
	}
}

// TypeText types text into the focused element.
func (b *Chromium) TypeText(text string) {
	b.T.Helper()
	b.Must("Input.insertText", Event{"text": text}, nil)
}

// TabTo presses Tab until a matching element has the focus, and checks that the focus is visible. It first waits until
// such an element is shown, and no dialog is in front of it.
func (b *Chromium) TabTo(selector string) {
	b.T.Helper()
	const front = `([...document.querySelectorAll('dialog:modal')].pop() ?? document)`
	b.Await(selector, `[...`+front+`.querySelectorAll(`+QuoteJS(selector)+`)].some(e => e.checkVisibility())`)
	for range 120 {
		b.Press("Tab")
		var here, seen bool
		if err := b.Eval(`document.activeElement.matches(`+QuoteJS(selector)+`)`, &here); err != nil {
			b.T.Fatal(err)
		}
		if !here {
			continue
		}
		if err := b.Eval(`getComputedStyle(document.activeElement).outlineStyle !== 'none'`, &seen); err != nil || !seen {
			b.T.Errorf("%s has the focus, and nothing shows it: %v", selector, err)
		}
		return
	}
	b.T.Fatalf("Tab does not lead to %s", selector)
}

// Enter moves the focus to a matching element with Tab, and presses Enter.
func (b *Chromium) Enter(selector string) {
	b.T.Helper()
	b.TabTo(selector)
	b.Press("Enter")
}

// ChooseFiles selects files in the dialog of a file input.
func (b *Chromium) ChooseFiles(selector string, paths ...string) {
	b.T.Helper()
	// The ID of an object stays valid while the browser loads more of the page. The ID of a DOM node does
	// not.
	var input struct{ Result struct{ ObjectID string } }
	b.Must("Runtime.evaluate", Event{"expression": `document.querySelector(` + QuoteJS(selector) + `)`}, &input)
	b.Must("DOM.setFileInputFiles", Event{"files": paths, "objectId": input.Result.ObjectID}, nil)
}

// AwaitFileChooser waits until a page opens the dialog for files, and returns the node of its input.
func (b *Chromium) AwaitFileChooser() int {
	b.T.Helper()
	select {
	case node := <-b.choosing:
		return node
	case <-time.After(BrowserMax):
		b.T.Fatal("no dialog for files opens")
		return 0
	}
}

// DropFiles drags files and directories onto the page, as from a file manager.
func (b *Chromium) DropFiles(paths ...string) {
	b.T.Helper()
	b.DropFilesAt(5, 250, paths...)
}

// DropFilesAt is like DropFiles, at a position in the window.
func (b *Chromium) DropFilesAt(x, y float64, paths ...string) {
	b.T.Helper()
	b.Must("Page.bringToFront", nil, nil) // a tab in the background may ignore dropped files
	data := Event{"items": []any{}, "files": paths, "dragOperationsMask": 1}
	for _, kind := range []string{"dragEnter", "dragOver", "drop"} {
		b.Must("Input.dispatchDragEvent", Event{"type": kind, "x": x, "y": y, "data": data}, nil)
	}
}
