// Package page contains the web page that opens links of p2pshare in any browser. The page is a peer of its
// own: it connects to the peers in its link by WebRTC, and speaks the protocols of cli/manual/protocols.md.
//
//	src/net/    connections: WebRTC, Noise, yamux, relays
//	src/files/  protocols of p2pshare, and saving files
//	src/ui/     what the user sees; main.js starts the page
//	static/     files that a web host with HTTPS serves next to the page; phones need them
//	dist/       the built page, one HTML file that also works alone
//
// After a change of the sources, run in this directory:
//
//	npm ci --ignore-scripts && npm run build
package page

import (
	"embed"
	"os"
	"path"
	"path/filepath"
)

//go:embed dist/index.html static
var files embed.FS

// HTML returns the page. It is complete: it loads no other file.
func HTML() []byte { return readEmbedded("dist/index.html") }

// Write writes the page and the files for phones into a directory, from which a web host can serve them. It
// creates the directory, and replaces files of an earlier version.
func Write(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	static, err := files.ReadDir("static")
	if err != nil { // can't happen: the directory is embedded
		panic(err)
	}
	names := []string{"dist/index.html"}
	for _, f := range static {
		names = append(names, "static/"+f.Name())
	}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(dir, path.Base(name)), readEmbedded(name), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func readEmbedded(name string) []byte {
	data, err := files.ReadFile(name)
	if err != nil { // can't happen: only embedded files are read
		panic(err)
	}
	return data
}
