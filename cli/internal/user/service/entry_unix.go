//go:build unix

package service

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// appScript is where a macOS app keeps the text of its entry.
const appScript = "Contents/Resources/p2pshare.applescript"

func isApp(path string) bool { return filepath.Ext(path) == ".app" }

func readEntry(path string) (string, error) {
	if isApp(path) && console.PathExists(path) {
		text, _ := readEntryFile(filepath.Join(path, appScript)) // somebody else's app has none
		return text, nil
	}
	return readEntryFile(path)
}

func writeEntry(e entry) error {
	dir := filepath.Dir(e.path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if isApp(e.path) {
		return buildApp(e)
	}
	mode := os.FileMode(0o644)
	if name := filepath.Base(dir); name == "servicemenus" || name == "scripts" { // Dolphin and Nautilus refuse other files
		mode = 0o755
	}
	defer updateLinkHandlers(dir)
	return writeAtomically(e.path, []byte(e.text), mode)
}

func removeEntry(path string) error {
	if isApp(path) {
		return osfile.RemoveAll(path)
	}
	defer updateLinkHandlers(filepath.Dir(path))
	return os.Remove(path)
}

// updateLinkHandlers updates the cache in which desktops look up the program for a link, if dir has such programs.
func updateLinkHandlers(dir string) {
	if filepath.Base(dir) != "applications" || runTool("update-desktop-database", dir) != nil { // desktops that need the cache have the tool
		return
	}
	cache := filepath.Join(dir, "mimeinfo.cache")
	if text, _ := readEntryFile(cache); strings.TrimSpace(text) == "[MIME Cache]" {
		os.Remove(cache) // an empty cache that stays does no harm
	}
}

// buildApp makes an app with the tools that every Mac has. It replaces the old app only when the new one is complete.
func buildApp(e entry) error {
	work, err := os.MkdirTemp(filepath.Dir(e.path), ".p2pshare-")
	if err != nil {
		return err
	}
	defer osfile.RemoveAll(work)
	script := filepath.Join(work, filepath.Base(appScript))
	app := filepath.Join(work, filepath.Base(e.path))
	if err := os.WriteFile(script, []byte(e.text), 0o644); err != nil {
		return err
	}
	info := filepath.Join(app, "Contents", "Info.plist")
	for _, command := range [][]string{
		{"osacompile", "-o", app, script},
		{"cp", script, filepath.Join(app, appScript)},
		{"plutil", "-replace", "CFBundleIdentifier", "-string", "com.github.p2pshare", info},
		{"plutil", "-replace", "CFBundleURLTypes", "-json", `[{"CFBundleURLName":"p2pshare","CFBundleURLSchemes":["p2pshare"]}]`, info},
		{"plutil", "-replace", "NSLocalNetworkUsageDescription", "-string", "p2pshare finds the devices near you.", info},
		{"codesign", "--force", "--sign", "-", app}, // the changes have broken the signature of osacompile
	} {
		if err := runTool(command[0], command[1:]...); err != nil {
			return err
		}
	}
	if err := osfile.RemoveAll(e.path); err != nil {
		return err
	}
	// If this fails, macOS learns of the links at the first start of the app.
	defer runTool("/System/Library/Frameworks/CoreServices.framework/Frameworks/LaunchServices.framework/Support/lsregister", "-f", e.path)
	return osfile.Rename(app, e.path)
}

func runTool(name string, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, console.FindProgram(name), args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, fault.OneLine(string(out)))
	}
	return nil
}
