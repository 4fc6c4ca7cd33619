// Command release builds the release files for all supported systems. The builds are reproducible: the same
// commit and the same version of Go produce identical files.
//
//	go run ./cli/release -o DIR [-version 1.2.3] [-only linux/amd64,…] [-check]
//
// For each system it creates the program, and an archive that also contains manual pages,
// completion scripts, systemd units and the licences of all linked code; for Linux also a
// Debian package. SHA256SUMS and B3SUMS contain the checksums, for sha256sum -c and b3sum
// -c. With -check it builds everything a second time, from a copy of the source in another
// directory, and compares the results. The second build still uses compiled packages from
// Go's build cache; set GOCACHE to an empty directory to compile them again.
//
// The files are named after [cli.Version]. The program and the Debian package also name the commit, so that two
// builds of one version can be told apart. -version replaces both the version and the commit.
//
// contents.go selects the files of a package, licences.go collects the licences, and archive.go writes the
// formats. windows.go adds what only Windows needs.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

var targets = []string{"android/arm64", "darwin/amd64", "darwin/arm64", "linux/amd64", "linux/arm", "linux/arm64", "windows/amd64", "windows/arm64"}

// targetsAtOnce is the number of targets to build at the same time. It is low because the linker mostly uses
// one processor.
const targetsAtOnce = 2

const module = "github.com/p2pshare/p2pshare"

const usage = `usage: go run ./cli/release -o DIR [flags]

Builds the release files for each system: the program, an archive that also contains manual
pages, completion scripts, systemd units and licences, and for Linux a Debian package.

`

func main() {
	var r release
	only := flag.String("only", "", "build only for these systems, for example linux/amd64,windows/arm64")
	flag.StringVar(&r.out, "o", "", "write into this `DIR`")
	flag.StringVar(&r.version, "version", "", "use this version (default: "+cli.Version+", with the commit beside it)")
	flag.BoolVar(&r.check, "check", false, "build everything twice, and compare the results")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	if err := r.run(*only); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

type release struct {
	root, out, version string
	commit             string // empty with -version, and outside a git repository
	modified           bool   // the source differs from commit
	modTime            time.Time
	check              bool
}

func (r *release) run(only string) error {
	chosen := targets
	if only != "" {
		chosen = strings.Split(only, ",")
		for _, t := range chosen {
			if !slices.Contains(targets, t) {
				return fmt.Errorf("unknown system %q; use %s", t, strings.Join(targets, ", "))
			}
		}
	}
	if r.out == "" || flag.NArg() > 0 {
		return errors.New("an output directory is needed: go run ./cli/release -o DIR")
	}
	var err error
	r.root, err = commandOutput("", "go", "list", "-m", "-f", "{{.Dir}}", module)
	if err != nil {
		return err
	}
	if r.version == "" {
		r.useVersionOfSource()
	}
	if strings.ContainsAny(r.version, " \t\n'\"/\\") {
		return fmt.Errorf("the version %q contains characters that are not allowed in a file name", r.version)
	}
	r.modTime, err = sourceDateEpoch(r.root)
	if err != nil {
		return err
	}
	r.out, err = filepath.Abs(r.out)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	made := make([][]string, len(chosen))
	var g errgroup.Group
	g.SetLimit(targetsAtOnce)
	for i, t := range chosen {
		g.Go(func() (err error) {
			made[i], err = r.makeAndCheckTarget(t)
			if err != nil {
				return fmt.Errorf("%s: %w", t, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	var sha, b3 strings.Builder
	for _, names := range made {
		for _, name := range names {
			data, err := os.ReadFile(filepath.Join(r.out, name))
			if err != nil {
				return err
			}
			fmt.Fprintf(&sha, "%x  %s\n", sha256.Sum256(data), name)
			fmt.Fprintf(&b3, "%s  %s\n", computeContentID(data).Hex(), name)
			fmt.Printf("%9d  %s\n", len(data), name)
		}
	}
	return errors.Join(os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(sha.String()), 0o644),
		os.WriteFile(filepath.Join(r.out, "B3SUMS"), []byte(b3.String()), 0o644))
}

// firstYear is the modification time of packaged files if the source has no Git history: 2026-01-01, in seconds since 1970.
const firstYear = "1767225600"

// sourceDateEpoch returns the modification time for files in packages: SOURCE_DATE_EPOCH if it is set
// (https://reproducible-builds.org/specs/source-date-epoch/), otherwise the time of the commit.
func sourceDateEpoch(root string) (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		var err error
		text, err = commandOutput(root, "git", "log", "-1", "--format=%ct")
		if err != nil {
			text = firstYear
		}
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil || seconds < 1<<29 || seconds > 1<<32 { // 1987 to 2106, which all formats support
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH is %q; it must be a time in seconds since 1970, between 1987 and 2106", text)
	}
	return time.Unix(seconds, 0).UTC(), nil
}

// makeAndCheckTarget creates the files for one target. With -check it builds them a second time from a copy of the source,
// and compares the results.
func (r *release) makeAndCheckTarget(target string) (fileNames []string, _ error) {
	if !r.check {
		return r.makeTargetFiles(r.root, r.out, target)
	}
	elsewhere, err := os.MkdirTemp("", "p2pshare-release-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(elsewhere)
	source := filepath.Join(elsewhere, "source")
	if err := copySource(source, r.root); err != nil {
		return nil, err
	}
	var names []string
	var g errgroup.Group
	g.Go(func() (err error) {
		names, err = r.makeTargetFiles(r.root, r.out, target)
		return err
	})
	g.Go(func() error {
		_, err := r.makeTargetFiles(source, elsewhere, target)
		return err
	})
	if err := g.Wait(); err != nil {
		return names, err
	}
	for _, name := range names {
		if err := checkSameContent(filepath.Join(r.out, name), filepath.Join(elsewhere, name)); err != nil {
			return names, fmt.Errorf("%s: %w", name, err)
		}
	}
	return names, nil
}

// makeTargetFiles creates the files for one target in dir. It returns their names, program first.
func (r *release) makeTargetFiles(source, dir, target string) ([]string, error) {
	system, arch, _ := strings.Cut(target, "/")
	program := r.baseName(target)
	if system == "windows" {
		program += ".exe"
	}
	if err := r.buildProgram(source, filepath.Join(dir, program), system, arch); err != nil {
		return nil, err
	}
	packages, err := r.makePackages(source, dir, target, program)
	return append([]string{program}, packages...), err
}

// useVersionOfSource sets the version that the source code has, and the commit if git knows one.
func (r *release) useVersionOfSource() {
	r.version = cli.Version
	r.commit, _ = commandOutput(r.root, "git", "rev-parse", "HEAD") // an unpacked archive has no commit
	changes, _ := commandOutput(r.root, "git", "status", "--porcelain", "--untracked-files=no")
	r.modified = changes != ""
}

// programVersion returns the version that the program prints.
func (r *release) programVersion() string {
	if r.commit == "" {
		return r.version
	}
	return cli.VersionOfCommit(r.commit, r.modified)
}

func (r *release) baseName(target string) string {
	return "p2pshare_" + r.version + "_" + strings.ReplaceAll(target, "/", "_")
}

func computeContentID(data []byte) content.ID {
	o := content.NewOutboard(int64(len(data)))
	for i := range o.Groups() {
		at := i * content.GroupSize
		o.SetGroup(i, data[at:at+int64(content.GroupLen(int64(len(data)), i))])
	}
	return o.ID()
}

func commandOutput(dir string, args ...string) (string, error) {
	c := exec.Command(args[0], args[1:]...)
	c.Dir = dir
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

// buildProgram builds the program from the source in dir. It excludes everything that depends on this machine: paths, times,
// the C compiler, and Go flags from the environment. The default build ID also depends on the machine, so it is replaced by
// the version and the target. It must not be empty, because Go's linker derives the UUID of a macOS program from it. Without
// a UUID, macOS 26 does not start a program, and macOS 15 denies it the local network.
func (r *release) buildProgram(dir, path, system, arch string) error {
	stamp := module + "/cli.stamped=" + r.programVersion() + " -buildid=" + r.programVersion() + "/" + system + "/" + arch
	if system == "android" {
		stamp += " -checklinkname=0" // github.com/wlynxg/anet uses a variable of Go's package net there
	}
	return r.buildCommand(dir, "./cli/p2pshare", path, system, arch, "-X "+stamp)
}

func (r *release) buildCommand(dir, command, path, system, arch, linkerFlags string) error {
	// The linker drops the debug information, so the compiler need not make it.
	c := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-mod=readonly", "-gcflags=all=-dwarf=false", "-o", path,
		"-ldflags", "-s -w "+linkerFlags, command)
	c.Dir = dir
	c.Env = buildEnv(system, arch)
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	if system == "windows" {
		return r.addResources(path)
	}
	return nil
}

func buildEnv(system, arch string) []string {
	return append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+arch, "GOFLAGS=", "GOAMD64=v1", "GOARM=6", "GOARM64=v8.0",
		"GOEXPERIMENT=", "GOFIPS140=off", "GOWORK=off")
}

// copySource copies the module at root to dir, without .git.
func copySource(dir, root string) error {
	source := os.DirFS(root)
	return fs.WalkDir(source, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case d.IsDir():
			return os.MkdirAll(filepath.Join(dir, path), 0o755)
		case !d.Type().IsRegular():
			return nil
		}
		data, err := fs.ReadFile(source, path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, path), data, 0o644)
	})
}

func checkSameContent(a, b string) error {
	x, err := os.ReadFile(a)
	if err != nil {
		return err
	}
	y, err := os.ReadFile(b)
	if err != nil {
		return err
	}
	if computeContentID(x) != computeContentID(y) {
		return fmt.Errorf("built twice, it is %s and %s: the build depends on this machine", computeContentID(x).Short(), computeContentID(y).Short())
	}
	return nil
}
