package service

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/cli/web"
)

// listEntries returns the entries that start program. In each command, -- keeps a file name or a link from becoming a flag.
func (m Menus) listEntries(program string) []entry {
	_, mark := m.chooseMarks()
	command := []string{program, "--home", m.home}
	switch m.system {
	case "android":
		return nil
	case "windows":
		command[0] = preferLauncher(program)
		dir := filepath.Join(m.env("AppData"), "Microsoft", "Windows")
		start := human.QuoteWords(command, quoteForWindows)
		return []entry{
			{filepath.Join(dir, "Start Menu", "Programs", "p2pshare.lnk"), start + " ui --open"},
			{filepath.Join(dir, "SendTo", "p2pshare.lnk"), start + " ui --send --"},
			{linksKey, start + ` ui --open -- "%1"`},
		}
	case "darwin":
		start := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(human.QuoteWords(command, quoteForSh))
		return []entry{{filepath.Join(m.env("HOME"), "Applications", "p2pshare.app"), fmt.Sprintf(droplet, mark, start)}}
	}
	dir := cmp.Or(m.env("XDG_DATA_HOME"), filepath.Join(m.env("HOME"), ".local", "share"))
	return append(listFreedesktopEntries(dir, mark, command), entry{filepath.Join(dir, "nautilus", "scripts", "Send with p2pshare"),
		"#!/bin/sh\n# " + mark + "\nexec " + human.QuoteWords(command, quoteForSh) + " ui --send -- \"$@\"\n"})
}

// chooseMarks returns a text that is in all entries of p2pshare, and one that is only in those for this data directory.
func (m Menus) chooseMarks() (all, own string) {
	if m.system == "windows" { // its entries have no comments
		return ` "--home" `, ` "--home" ` + quoteForWindows(m.home)
	}
	all = "Written by p2pshare, for its setting to show it in menus."
	return all, fmt.Sprintf("%s Data directory: %.8x", all, sha256.Sum256([]byte(m.home)))
}

// linksKey is the key of the Windows registry for p2pshare: links.
const linksKey = `HKCU\Software\Classes\p2pshare`

// droplet is the AppleScript of the app for macOS, which passes files and links as events and not as arguments.
const droplet = `-- %s
on startProgram(tail)
	do shell script "%s ui " & tail
end startProgram

on run
	startProgram("--open")
end run

on open location theLink
	startProgram("--open -- " & quoted form of theLink)
end open location

on open theFiles
	set tail to "--send --"
	repeat with theFile in theFiles
		set tail to tail & " " & quoted form of POSIX path of theFile
	end repeat
	startProgram(tail)
end open
`

// listFreedesktopEntries returns the entries that work both for one user and in /usr/share.
func listFreedesktopEntries(dir, mark string, command []string) []entry {
	if strings.Contains(command[0], "%") { // GLib looks for the program before it replaces %%
		command = append([]string{"env"}, command...)
	}
	start := "Icon=p2pshare\nExec=" + human.QuoteWords(command, quoteForDesktopIfNeeded)
	name := translateKey("Name", "sendWith")
	icon, _ := fs.ReadFile(web.Files(), "icon.svg") // can't fail: the file is embedded
	file := func(path string, lines ...string) entry {
		return entry{filepath.Join(dir, path), "# " + mark + "\n" + strings.Join(lines, "\n") + "\n"}
	}
	return []entry{
		file("applications/p2pshare.desktop", "[Desktop Entry]", "Type=Application", "Name=p2pshare", translateKey("Comment", "appPurpose"),
			start+" ui --open -- %u", "Categories=Network;FileTransfer;", "MimeType=x-scheme-handler/p2pshare;"),
		file("Thunar/sendto/p2pshare.desktop", "[Desktop Entry]", "Type=Application", "Name=p2pshare", start+" ui --send -- %F"),
		file("kio/servicemenus/p2pshare.desktop", "[Desktop Entry]", "Type=Service", "MimeType=application/octet-stream;inode/directory;",
			"X-KDE-ServiceTypes=KonqPopupMenu/Plugin", "Actions=send;", "", "[Desktop Action send]", name, start+" ui --send -- %F"),
		file("nemo/actions/p2pshare.nemo_action", "[Nemo Action]", name, strings.Replace(start, "Icon", "Icon-Name", 1)+" ui --send -- %F",
			"Selection=notnone", "Extensions=any;"),
		{filepath.Join(dir, "icons/hicolor/scalable/apps/p2pshare.svg"), string(icon) + "<!-- " + mark + " -->\n"},
	}
}

// PackagedEntries returns the entries of a package for Linux, by their paths below a prefix such as /usr.
func PackagedEntries() map[string]string {
	files := map[string]string{}
	for _, e := range listFreedesktopEntries("share", "Part of the package p2pshare.", []string{"p2pshare"}) {
		files[filepath.ToSlash(e.path)] = e.text
	}
	return files
}

// translateKey returns the lines of a desktop file that give a key a text in all languages.
func translateKey(key, text string) string {
	lines := key + "=" + language.Of("en").Say(text)
	for _, tag := range slices.Sorted(maps.Keys(language.Names())) {
		lines += "\n" + key + "[" + tag + "]=" + language.Of(tag).Say(text)
	}
	return lines
}

// preferLauncher returns the path of cli/p2psharew if that is beside the program, and otherwise the program.
func preferLauncher(program string) string {
	if launcher := filepath.Join(filepath.Dir(program), "p2psharew.exe"); strings.EqualFold(filepath.Base(program), "p2pshare.exe") && console.PathExists(launcher) {
		return launcher
	}
	return program
}

// quoteForDesktopIfNeeded leaves plain words alone, because xdg-open understands no quotes outside the large desktops.
func quoteForDesktopIfNeeded(word string) string {
	if strings.ContainsAny(word, " \"'\\><~|&;$*?#()`%") {
		return quoteForDesktop(word)
	}
	return word
}

func quoteForSh(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// quoteForWindows doubles backslashes before quotes, because they would escape them.
func quoteForWindows(word string) string {
	parts := strings.Split(word, `"`)
	for i, part := range parts {
		parts[i] += part[len(strings.TrimRight(part, `\`)):]
	}
	return `"` + strings.Join(parts, `\"`) + `"`
}
