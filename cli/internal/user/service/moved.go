package service

import (
	"errors"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// RepairEntries makes the menus and the autostart of a data directory start this program, if theirs is gone.
func RepairEntries(env func(string) string, home string) error {
	menus := FindMenus(env, home)
	start := FindAutostart(env, home)
	if menus.findLostProgram() == "" && start.findLostProgram() == "" {
		return nil
	}
	program, err := programPath()
	if err != nil {
		return err
	}
	return errors.Join(menus.replaceLostProgram(program), start.replaceLostProgram(program))
}

// ExamineEntries returns a warning for the menus and for the autostart if their program is gone.
func ExamineEntries(env func(string) string, home string) (findings []control.Finding) {
	if lost := FindMenus(env, home).findLostProgram(); lost != "" {
		findings = append(findings, finding.MenusLost.Report(share.Values{"path": lost}))
	}
	if lost := FindAutostart(env, home).findLostProgram(); lost != "" {
		findings = append(findings, finding.AutostartLost.Report(share.Values{"path": lost}))
	}
	return findings
}

// findLostProgram returns the program of the entries if it does not exist, otherwise "".
func (m Menus) findLostProgram() string {
	record, _ := m.readRecord() // DaemonVariables reports a damaged record
	if record.Program == "" || console.PathExists(record.Program) || !m.IsEnabled() {
		return ""
	}
	return record.Program
}

func (m Menus) replaceLostProgram(program string) error {
	record, err := m.readRecord()
	if m.findLostProgram() != "" {
		record.Program = program
		_, err = m.writeEntries(&record)
	}
	return err
}

// findLostProgram returns the program of the autostart if it does not exist, otherwise "".
func (s Autostart) findLostProgram() string {
	if s.always || !s.IsEnabled() {
		return ""
	}
	text, _ := readEntry(s.path) // IsEnabled has just read it
	found := regexp.MustCompile(`"([^"]+)" "--home"|<string>([^<]+)</string> <string>--home`).FindStringSubmatch(text)
	if found == nil {
		return ""
	}
	program := found[1] + html.UnescapeString(found[2])
	if console.PathExists(program) || !strings.HasPrefix(found[0], s.quote(program)) { // a path with escapes is left alone
		return ""
	}
	return program
}

func (s Autostart) replaceLostProgram(program string) error {
	lost := s.findLostProgram()
	if lost == "" || hasControlCharacter(program) {
		return nil
	}
	text, err := readEntry(s.path)
	if err != nil {
		return err
	}
	return writeEntry(entry{s.path, strings.Replace(text, s.quote(lost), s.quote(preferLauncher(program)), 1)})
}

// preferStablePath returns the path of a program that survives upgrades by Homebrew and Scoop, if there is one.
func preferStablePath(program string) string {
	stable := regexp.MustCompile(`/Cellar/p2pshare/[^/]+/`).ReplaceAllString(filepath.ToSlash(program), "/opt/p2pshare/")
	stable = regexp.MustCompile(`/apps/p2pshare/[^/]+/`).ReplaceAllString(stable, "/apps/p2pshare/current/")
	a, errA := os.Stat(program)
	b, errB := os.Stat(stable)
	if errA != nil || errB != nil || !os.SameFile(a, b) {
		return program
	}
	return filepath.FromSlash(stable)
}
