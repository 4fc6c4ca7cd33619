// Package web contains the web interface: plain HTML, CSS and JavaScript modules, which browsers load without
// a build step. Package control serves it.
//
//	index.html  the page for users with a session
//	login.html  the page for everyone else: it exchanges the code in its URL for a session
//	app.js      starts the other modules: api.js calls the control API, events.js receives
//	            events, dom.js creates elements, and text.js formats sizes and times
//	session.js  has the key of the login, and computes the passes with which links open files
//	places.js   switches between the four places. Begin reading them at send.js and receive.js,
//	            sharing.js, syncing.js and groups.js, people.js and deviceshares.js, and settings.js
//	lang.js     selects the language, and loads its texts, which are in cli/language
//
// The modules import each other in no circle. If a module must call one that imports it, app.js passes it the function.
//
// All files must run in Safari 16 and Firefox 115, which cli/page/browsers.js checks. oldbrowser.js tells older ones so.
//
// Text from other peers may be hostile, so it is only inserted with textContent. The Content-Security-Policy
// blocks other ways (Trusted Types).
package web

import (
	"embed"
	"io/fs"
)

//go:embed files
var files embed.FS

func Files() fs.FS {
	sub, err := fs.Sub(files, "files")
	if err != nil { // can't happen: "files" is a valid path
		panic(err)
	}
	return sub
}
