package service

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// Autostart is the file that makes a system start a daemon when the user logs in. Switching autostart on or off only changes
// files: no other program runs, and no daemon starts or stops.
type Autostart struct {
	Lock control.SettingLock // why the user can't switch it; zero: the user can

	home string // data directory
	path string
	// link is the symbolic link that enables a unit of systemd, as systemctl enable makes it. It is empty for
	// other systems, where the file alone is enough.
	link   string
	quote  func(word string) string // quotes an argument of the command in the file
	layout string                   // the file, with %s for the command
	always bool                     // a service of the system starts the daemon
}

const autostartMark = "Written by p2pshare, for its setting to start with the computer."

const desktopEntry = "# " + autostartMark + `
[Desktop Entry]
Type=Application
Name=p2pshare
Exec=%s
Terminal=false
`

// launchAgent has the keys of launchd.plist(5) that a daemon for files needs. Without ProcessType, macOS slows it down, and without
// MaterializeDatalessFiles, it can't read files that are only in iCloud. KeepAlive starts it again only after a failure.
const launchAgent = `<?xml version="1.0" encoding="UTF-8"?>
<!-- ` + autostartMark + ` -->
<plist version="1.0"><dict>
  <key>Label</key><string>p2pshare</string>
  <key>ProgramArguments</key><array>%s</array>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
  <key>ThrottleInterval</key><integer>60</integer>
  <key>ProcessType</key><string>Interactive</string>
  <key>MaterializeDatalessFiles</key><true/>
  <key>StandardErrorPath</key>{log}
</dict></plist>
`

// FindAutostart returns the autostart of this machine for the data directory home.
func FindAutostart(env func(string) string, home string) Autostart {
	return chooseAutostart(runtime.GOOS, env, "/", home)
}

// chooseAutostart returns the autostart for the data directory home on an operating system. It looks for system-wide
// services below the directory root, which is "/" except in tests.
func chooseAutostart(system string, env func(string) string, root, home string) Autostart {
	s := Autostart{home: home}
	systemFile := ""
	configDir := cmp.Or(env("XDG_CONFIG_HOME"), filepath.Join(env("HOME"), ".config"))
	desktop := Autostart{home: home, path: filepath.Join(configDir, "autostart", "p2pshare.desktop"), quote: quoteForDesktop, layout: desktopEntry}
	switch {
	case system == "windows":
		s.path = filepath.Join(env("AppData"), "Microsoft", "Windows", "Start Menu", "Programs", "Startup", "p2pshare.lnk")
		s.quote = quoteForWindows
		s.layout = "%s --background"
		if script := strings.TrimSuffix(s.path, ".lnk") + ".cmd"; console.PathExists(script) { // earlier versions wrote this file
			s.path = script
			s.quote = quoteForCmd
			s.layout = ""
		}
	case system == "darwin":
		s.path = filepath.Join(env("HOME"), "Library", "LaunchAgents", "p2pshare.plist")
		s.quote = quoteForPlist
		s.layout = launchAgent
		log := quoteForPlist(filepath.Join(env("HOME"), "Library", "Logs", "p2pshare.log"))
		s.layout = strings.Replace(s.layout, "{log}", strings.ReplaceAll(log, "%", "%%"), 1)
		systemFile = filepath.Join(root, "Library", "LaunchDaemons", "p2pshare.plist")
	case system == "android":
	case console.PathExists(desktop.path):
		s = desktop
	case env("XDG_RUNTIME_DIR") != "" && console.PathExists(filepath.Join(env("XDG_RUNTIME_DIR"), "systemd")): // systemd runs for this user
		units := filepath.Join(configDir, "systemd", "user")
		s.path = filepath.Join(units, unitName)
		s.link = filepath.Join(units, "default.target.wants", unitName)
		s.quote = quoteForUnit
	case console.HasDesktop(env):
		s = desktop
	}
	unit := filepath.Join(root, systemUnits, "multi-user.target.wants", unitName)
	text, _ := os.ReadFile(unit) // most machines have no such service
	switch {
	case console.PathExists(systemFile):
		s.Lock = control.SettingLock{By: control.LockedBySystem, Name: systemFile}
		s.always = true
	case strings.Contains(string(text), quoteForUnit(home)):
		s.Lock = control.SettingLock{By: control.LockedBySystem, Name: unit}
		s.always = true
	case !filepath.IsAbs(s.path):
		s.Lock = control.SettingLock{By: control.LockedUnsupported}
	case console.PathExists(s.path) && !s.isWrittenForThisDataDir():
		s.Lock = control.SettingLock{By: control.LockedBySystem, Name: s.path}
	}
	return s
}

// isWrittenForThisDataDir reports whether p2pshare has written the file for this data directory.
func (s Autostart) isWrittenForThisDataDir() bool {
	text, _ := readEntry(s.path)                                                                                                      // a file that can't be read counts as somebody else's
	marked := strings.HasPrefix(text, unitMark) || strings.Contains(text, autostartMark) || strings.HasSuffix(text, `" --background`) // a shortcut has no comments
	return marked && strings.Contains(text, s.quote(s.home))
}

// IsEnabled reports whether the system will start the daemon.
func (s Autostart) IsEnabled() bool {
	return s.always || (s.Lock.By == "" && console.PathExists(cmp.Or(s.link, s.path)))
}

// Switch switches the autostart on or off. The future daemon gets the flags and environment variables of the running
// peer, because these may restrict who can reach the peer. p2pshare service install does the same.
func (s Autostart) Switch(running *config.Settings, on bool) error {
	if on == s.IsEnabled() {
		return nil
	}
	if s.Lock.By != "" {
		return autostartLockedError(s.Lock)
	}
	if !on { // a unit is only disabled, because it may be running this daemon
		return os.Remove(cmp.Or(s.link, s.path))
	}
	program, err := programPath()
	if err != nil {
		return err
	}
	variables, err := running.OverridesAsVariables()
	if err != nil {
		return err
	}
	return s.enableAtLogin(program, installation{path: s.path, home: s.home, settings: variables})
}

func (s Autostart) enableAtLogin(program string, inst installation) error {
	if s.link != "" {
		return s.enableUnit(program, inst)
	}
	words := append([]string{preferLauncher(program), "--home", s.home, "daemon"}, config.VariablesToFlags(inst.settings)...)
	if i := slices.IndexFunc(words, hasControlCharacter); i >= 0 {
		return fmt.Errorf("%s has a control character", share.Escape(words[i]))
	}
	return writeEntry(entry{s.path, fmt.Sprintf(s.layout, human.QuoteWords(words, s.quote))})
}

func (s Autostart) enableUnit(program string, inst installation) error {
	unit, err := inst.unitText(program)
	if err != nil {
		return err
	}
	// An existing unit is replaced, because its settings may let more people reach the peer than they do now.
	if err := inst.writeUnit(unit); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(s.link), 0o755); err != nil {
		return err
	}
	if err := os.Remove(s.link); err != nil && !errors.Is(err, fs.ErrNotExist) { // it may lead to a unit that was removed
		return err
	}
	return os.Symlink(s.path, s.link)
}

// quoteForDesktop quotes twice: for the command line, and for the value that contains it.
//
// Source: Desktop Entry Specification, "The Exec key".
func quoteForDesktop(word string) string {
	return `"` + strings.NewReplacer(`\`, `\\\\`, `"`, `\\"`, "`", "\\\\`", `$`, `\\$`, `%`, `%%`).Replace(word) + `"`
}

func quoteForPlist(word string) string { return "<string>" + html.EscapeString(word) + "</string>" }

// quoteForCmd doubles backslashes at the end, because they would escape the closing quote.
func quoteForCmd(word string) string {
	ending := word[len(strings.TrimRight(word, `\`)):]
	return `"` + strings.NewReplacer(`%`, `%%`, `"`, `""`).Replace(word) + ending + `"`
}

func autostartLockedError(lock control.SettingLock) error {
	if lock.By == control.LockedUnsupported {
		return fault.Errorf(fault.Refused, "p2pshare can't start automatically here: that needs an ordinary daemon, and a desktop or systemd").OfKind(fault.KindSettingLocked)
	}
	return fault.Errorf(fault.Refused, "%s starts p2pshare, and can't be changed from here", share.Escape(lock.Name)).OfKind(fault.KindSettingLocked)
}
