package service

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

const unitName = "p2pshare.service"

// unitMark is the first line of each unit file that p2pshare service install writes. Only files with this
// line are replaced or removed.
const unitMark = "# Written by p2pshare service install."

// systemHome is the data directory of a system service. systemd creates it (StateDirectory).
const systemHome = "/var/lib/p2pshare"

// systemFolder is the directory where the web interface of a system service saves files. It is outside the
// data directory, because p2pshare saves no downloads inside its data directory.
const systemFolder = systemHome + "-files"

const systemUnits = "/etc/systemd/system"

// installation is one service of systemd: where its unit file is, and what that file says.
type installation struct {
	system  bool // true: a system service; false: a service of this user
	path    string
	home    string   // data directory; empty for the program's default
	command []string // the command of a bootstrap peer; nil: daemon
	// packaged means that the unit file is part of a package, not made by "service install".
	packaged bool
	settings []string // environment variables, as P2PSHARE_KEY=VALUE
	folder   string   // value of the setting "folder"
	// user is the name of the user that runs a system service. If it is empty, systemd creates a dynamic
	// user, and makes it the owner of the directories listed below.
	user   string
	writes []string
}

// unitText returns the text of the unit file. See systemd.service(5).
func (inst installation) unitText(program string) (string, error) {
	for _, word := range slices.Concat([]string{program, inst.home}, inst.settings, inst.writes) {
		if hasControlCharacter(word) {
			return "", console.GeneralUsageError("%s can't stand in a unit: it has a control character", share.Escape(word))
		}
	}
	var b strings.Builder
	writeLine := func(text string) { b.WriteString(text + "\n") }
	if !inst.packaged {
		writeLine(unitMark)
	}
	writeLine("[Unit]\nDescription=p2pshare, which shares files between peers\nDocumentation=man:p2pshare(1)")
	wanted := "default.target"
	if inst.system {
		wanted = "multi-user.target"
		writeLine("Wants=network-online.target\nAfter=network-online.target")
	}
	writeLine("\n[Service]\nType=notify")
	args := inst.command
	if args == nil {
		args = []string{"daemon"}
	}
	if inst.home != "" {
		args = slices.Concat([]string{"--home", inst.home}, args)
	}
	writeLine("ExecStart=" + quoteUnitValue(program) + " " + human.QuoteWords(args, quoteForUnit))
	for _, set := range inst.settings {
		writeLine("Environment=" + quoteUnitValue(set))
	}
	writeLine("Restart=on-failure\nRestartSec=5\nTimeoutStartSec=5min\nTimeoutStopSec=30")
	b.WriteString(commonRestrictions)
	switch {
	case inst.user != "":
		writeLine("User=" + inst.user) // user names can't be quoted here
	case inst.system:
		b.WriteString(dynamicUserRestrictions)
		if len(inst.writes) > 0 { // change the owner of these directories at each start, because the dynamic user's ID may change
			for _, dir := range inst.writes {
				writeLine("ReadWritePaths=" + quoteUnitValue(dir))
			}
			writeLine("ExecStartPre=+chown --recursive --no-dereference --reference=" + systemHome + "/. -- " + human.QuoteWords(inst.writes, quoteForUnit))
		}
	}
	if inst.system && inst.command != nil { // for port 443; these lines add to the empty ones above
		writeLine("CapabilityBoundingSet=CAP_NET_BIND_SERVICE\nAmbientCapabilities=CAP_NET_BIND_SERVICE")
	}
	writeLine("\n[Install]\nWantedBy=" + wanted)
	return b.String(), nil
}

// commonRestrictions contains the restrictions of every unit. They need no privileges, so a user's service manager can
// apply them as well. RestrictSUIDSGID is left out, because a download must inherit the setgid bit of a team's
// directory. Source: systemd.exec(5).
const commonRestrictions = `NoNewPrivileges=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
RestrictRealtime=yes
RestrictNamespaces=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
LimitNOFILE=65536
`

// dynamicUserRestrictions contains additional restrictions for a system service with a dynamic user. The service can read
// the users' files, so that it can share them in place, but write only to its own directories.
const dynamicUserRestrictions = `DynamicUser=yes
StateDirectory=p2pshare p2pshare-files
StateDirectoryMode=0700
UMask=0077
CapabilityBoundingSet=
AmbientCapabilities=
ProtectSystem=strict
ProtectHome=read-only
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
PrivateDevices=yes
PrivateTmp=yes
RemoveIPC=yes
`

// hasOwnUnit reports whether the unit file exists. It returns an error if the file was not written by "p2pshare
// service install".
func (inst installation) hasOwnUnit() (bool, error) {
	data, err := os.ReadFile(inst.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if !strings.HasPrefix(string(data), unitMark) {
		return false, fault.Errorf(fault.Refused, "%s was not written by p2pshare service install", share.Escape(inst.path)).WithHint("move it away")
	}
	return true, nil
}

func (inst installation) writeUnit(unit string) error {
	if _, err := inst.hasOwnUnit(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(inst.path), 0o755); err != nil {
		return err
	}
	return writeAtomically(inst.path, []byte(unit), 0o644)
}

// PackagedUnits returns the unit files of a package, by their paths below a prefix such as /usr/local.
func PackagedUnits() (map[string]string, error) {
	files := map[string]string{}
	for path, inst := range map[string]installation{
		"lib/systemd/user/" + unitName:   {packaged: true},
		"lib/systemd/system/" + unitName: {packaged: true, system: true, home: systemHome, settings: []string{"P2PSHARE_FOLDER=" + systemFolder}},
	} {
		unit, err := inst.unitText("p2pshare") // systemd finds the program in PATH
		if err != nil {
			return nil, err
		}
		files[path] = unit
	}
	return files, nil
}

func hasControlCharacter(word string) bool {
	return strings.ContainsFunc(word, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// quoteForUnit quotes one argument of a command line in a unit file. The caller must refuse control characters.
func quoteForUnit(word string) string { return strings.ReplaceAll(quoteUnitValue(word), "$", "$$") }

// quoteUnitValue quotes a value in a unit file. It does not double $, because systemd expands variables only in the
// arguments of a command.
func quoteUnitValue(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`).Replace(text) + `"`
}

// writeAtomically replaces a file. After a crash, the file has either the old or the new content.
func writeAtomically(path string, data []byte, mode os.FileMode) error {
	f, err := osfile.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Chmod(mode)); err != nil {
		return errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	return osfile.ReplaceFile(path, f)
}
