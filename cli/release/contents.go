package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli"
	"golang.org/x/sync/errgroup"
)

type file struct {
	path       string // relative to a prefix such as /usr/local, with slashes
	data       []byte
	executable bool
}

// makePackages creates the packages for one target in dir, which already contains the program.
func (r *release) makePackages(source, dir, target, program string) (fileNames []string, _ error) {
	files, err := r.packageFiles(source, filepath.Join(dir, program), target)
	if err != nil {
		return nil, err
	}
	system, arch, _ := strings.Cut(target, "/")
	stem := r.baseName(target)
	formats := map[string]func() ([]byte, error){}
	switch system {
	case "windows":
		launcher, err := r.buildLauncher(source, arch)
		if err != nil {
			return nil, err
		}
		formats[stem+".zip"] = func() ([]byte, error) { return makeZip(stem, layOutForWindows(append(files, launcher)), r.modTime) }
	case "linux":
		changes, err := os.ReadFile(filepath.Join(source, "CHANGELOG.md"))
		if err != nil {
			return nil, err
		}
		formats[stem+".deb"] = func() ([]byte, error) { return r.makeDeb(arch, files, changes) }
		fallthrough
	default:
		formats[stem+".tar.gz"] = func() ([]byte, error) { return makeTarGz(stem+"/", files, r.modTime, false) }
	}
	var names []string
	var g errgroup.Group
	for name, format := range formats {
		names = append(names, name)
		g.Go(func() error {
			data, err := format()
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return os.WriteFile(filepath.Join(dir, name), data, 0o644)
		})
	}
	slices.Sort(names)
	return names, g.Wait()
}

// packageFiles returns the files of a package, sorted by path.
func (r *release) packageFiles(source, program, target string) ([]file, error) {
	system, arch, _ := strings.Cut(target, "/")
	binary, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	own, err := os.ReadFile(filepath.Join(source, "LICENSE"))
	if err != nil {
		return nil, err
	}
	linked, err := collectLicences(source, system, arch)
	if err != nil {
		return nil, err
	}
	files := []file{
		{path: "bin/p2pshare", data: binary, executable: true},
		{path: docs + "INSTALL.txt", data: []byte(r.installText(target))},
		{path: docs + "LICENSE.txt", data: own},
		{path: docs + "LICENSES-LINKED.txt", data: linked},
	}
	beside, err := cli.Packaged(r.version)
	if err != nil {
		return nil, err
	}
	for path, text := range beside {
		if system == "linux" || !isOnlyForLinux(path) {
			files = append(files, file{path: path, data: []byte(text), executable: strings.HasPrefix(path, "share/kio/")}) // as Dolphin demands
		}
	}
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.path, b.path) })
	return files, nil
}

// isOnlyForLinux reports whether a file is for systemd or for the menus of a Linux desktop.
func isOnlyForLinux(path string) bool {
	return strings.HasPrefix(path, "lib/systemd/") || slices.Contains([]string{".desktop", ".nemo_action", ".svg"}, filepath.Ext(path))
}

const docs = "share/doc/p2pshare/"

// layOutForWindows moves the program and the documents to the top directory, because Windows has no /usr/local.
func layOutForWindows(files []file) []file {
	var placed []file
	for _, f := range files {
		f.path = strings.TrimPrefix(f.path, docs)
		if f.executable {
			f.path = strings.TrimPrefix(f.path, "bin/") + ".exe"
		}
		placed = append(placed, f)
	}
	return placed
}

func (r *release) installText(target string) string {
	head := fmt.Sprintf("p2pshare %s for %s\n\n", r.version, target)
	if strings.HasPrefix(target, "windows/") {
		return head + `No installation is needed. Double-click p2pshare.exe to use p2pshare in your browser, or type
in a terminal:

    .\p2pshare.exe send FILE

Keep p2psharew.exe beside it: shortcuts use it to start p2pshare without a console window.

To run it as p2pshare, add its folder to Path (Settings, System, About, Advanced system
settings, Environment variables). For completion with Tab in PowerShell, add this line to
$PROFILE:

    p2pshare completion powershell | Out-String | Invoke-Expression

For an introduction, run p2pshare help first-steps.
`
	}
	archive := r.baseName(target) + ".tar.gz"
	if strings.HasPrefix(target, "android/") {
		return head + `Install it in the app Termux:

    tar -xzf ` + archive + ` -C $PREFIX --strip-components=1

For an introduction, run p2pshare help first-steps. p2pshare help install explains how to
send files of the phone, and how to keep p2pshare running.
`
	}
	return head + `bin/p2pshare runs from any directory. The archive has the layout of /usr/local: if you
unpack it there, man and the shells also find the manual pages and completion scripts.

    sudo tar -xzf ` + archive + ` -C /usr/local --strip-components=1

To install it without root, for your user only (add ~/.local/bin to PATH):

    mkdir -p ~/.local && tar -xzf ` + archive + ` -C ~/.local --strip-components=1

Completion with Tab then works in zsh and fish, and in bash if the package bash-completion
is installed. If it does not work, run one of these commands:

    echo 'eval "$(p2pshare completion bash)"' >> ~/.bashrc
    p2pshare completion fish > ~/.config/fish/completions/p2pshare.fish

For an introduction, run p2pshare help first-steps. p2pshare help install explains
upgrades, and p2pshare help manual daemon explains services and containers.
`
}
