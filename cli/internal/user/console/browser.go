package console

import (
	"cmp"
	"context"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// loginFileName is the name of the HTML file that leads a browser to the address with the login code. The file is not deleted,
// because the command may end before the browser has read it. Its code expires after a minute.
const loginFileName = "p2pshare-login.html"

const loginFileLayout = `<!doctype html>
<meta charset="utf-8">
<meta http-equiv="refresh" content="0; url=%[1]s">
<title>p2pshare</title>
<a href="%[1]s">p2pshare</a>
`

// mimeQueryMax is how long xdg-mime may take to answer.
const mimeQueryMax = 5 * time.Second

// OpenBrowser opens an address with a login code in the user's browser. Where other users can see the arguments of
// programs, the address is in none of them.
func (c *Console) OpenBrowser(ctx context.Context, url string) (started bool) {
	env := c.IO.Env
	switch {
	case runtime.GOOS == "windows": // only administrators see the arguments of other users
		return openWithWindowsShell(url)
	case runtime.GOOS == "darwin":
		open := exec.CommandContext(ctx, "osascript")
		open.Stdin = strings.NewReader("open location " + strconv.Quote(url) + "\n")
		return open.Run() == nil
	case !HasDesktop(env):
		return false // xdg-open would start a text browser in this terminal
	case runtime.GOOS == "android" || env("WSL_DISTRO_NAME") != "" || env("SOMMELIER_VERSION") != "":
		// On Android, in WSL and in the Linux of ChromeOS, the system belongs to one person, and the browser runs outside of it.
		return c.startOnDesktop(ctx, exec.Command(FindProgram("xdg-open"), url)) == nil
	}
	browser := queryDefaultProgram(ctx, "x-scheme-handler/http")
	file, err := writeLoginFile(chooseLoginFileDir(env, browser), url)
	if err != nil {
		return false
	}
	if launch := FindProgram("gtk-launch"); browser != "" && filepath.IsAbs(launch) && queryDefaultProgram(ctx, "text/html") != browser {
		return c.startOnDesktop(ctx, exec.Command(launch, browser, file)) == nil // xdg-open would start the other program, such as an editor
	}
	return c.startOnDesktop(ctx, exec.Command(FindProgram("xdg-open"), file)) == nil
}

// queryDefaultProgram returns the desktop file of the program that opens a media type, such as firefox.desktop, or "".
func queryDefaultProgram(ctx context.Context, mediaType string) string {
	ctx, cancel := context.WithTimeout(ctx, mimeQueryMax)
	defer cancel()
	query := exec.CommandContext(ctx, FindProgram("xdg-mime"), "query", "default", mediaType)
	query.WaitDelay = time.Second
	name, _ := query.Output() // after an error, the program is unknown
	return strings.TrimSpace(string(name))
}

// chooseLoginFileDir returns a directory of this user that the browser with this desktop file can read. A snap can read neither
// hidden directories nor those for temporary files, but has one of its own. A flatpak gets access to each file that it is to open.
func chooseLoginFileDir(env func(string) string, browser string) string {
	if end := strings.IndexAny(browser, "_-."); end > 0 { // firefox_firefox.desktop and chromium-browser.desktop begin with the snap's name
		if dir := filepath.Join(env("HOME"), "snap", browser[:end], "common"); PathExists(dir) {
			return dir
		}
	}
	return cmp.Or(env("XDG_RUNTIME_DIR"), env("XDG_CACHE_HOME"), filepath.Join(env("HOME"), ".cache"))
}

// writeLoginFile writes an HTML file that leads to url, and that only this user can read. It returns its path.
func writeLoginFile(dir, url string) (string, error) {
	if !filepath.IsAbs(dir) {
		return "", fmt.Errorf("%s is not an absolute path", dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	path := filepath.Join(dir, loginFileName)
	return path, osfile.WriteFile(path, fmt.Appendf(nil, loginFileLayout, html.EscapeString(url)))
}
