package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"time"
)

// level is the compression level for packages. They become 2 % larger than with the best level, in a quarter
// of the time.
const level = 4

func newDeflater(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, level) }

// makeTarGz returns a compressed tar archive of files below the directory root. All files belong to the superuser. If
// withDirs is true, the archive also has entries for the directories, as dpkg requires. Other archives leave these entries
// out, so that unpacking keeps the owner and mode of existing directories such as /usr/local/bin.
func makeTarGz(root string, files []file, modTime time.Time, withDirs bool) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	there := map[string]bool{}
	for _, f := range files {
		for _, dir := range parentDirs(root + f.path) {
			if there[dir] || !withDirs {
				continue
			}
			there[dir] = true
			if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir, Mode: 0o755, ModTime: modTime,
				Uname: "root", Gname: "root", Format: tar.FormatGNU}); err != nil {
				return nil, err
			}
		}
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: root + f.path, Mode: int64(f.permissionBits()), ModTime: modTime,
			Size: int64(len(f.data)), Uname: "root", Gname: "root", Format: tar.FormatGNU}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return gzipBytes(b.Bytes(), level)
}

func (f file) permissionBits() uint32 {
	if f.executable {
		return 0o755
	}
	return 0o644
}

// parentDirs returns the directories above name, outermost first, each with a trailing slash.
func parentDirs(name string) (dirs []string) {
	for i, r := range name {
		if r == '/' {
			dirs = append(dirs, name[:i+1])
		}
	}
	return dirs
}

// makeZip returns a ZIP archive with the given files in one directory, called root.
func makeZip(root string, files []file, modTime time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	w.RegisterCompressor(zip.Deflate, newDeflater)
	for _, f := range files {
		to, err := w.CreateHeader(&zip.FileHeader{Name: path.Join(root, f.path), Method: zip.Deflate, Modified: modTime})
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(f.path, ".txt") { // old editors on Windows need these line endings
			f.data = bytes.ReplaceAll(f.data, []byte("\n"), []byte("\r\n"))
		}
		if _, err := to.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}

// maintainer is the package's maintainer, as required by the Debian policy, section 5.6.2.
const maintainer = "The p2pshare authors <p2pshare@users.noreply.github.com>"

// overrides suppresses warnings of lintian, Debian's package checker.
const overrides = `# Go programs are linked statically.
p2pshare: statically-linked-binary [usr/bin/p2pshare]
# It is not uploaded to Debian.
p2pshare: initial-upload-closes-no-bugs [usr/share/doc/p2pshare/changelog.Debian.gz:1]
`

// debPlaces maps paths to the ones that Debian uses. The completion script for PowerShell keeps its path,
// because Debian has no directory for such scripts.
var debPlaces = strings.NewReplacer("share/zsh/site-functions/", "share/zsh/vendor-completions/",
	docs+"LICENSE.txt", docs+"copyright")

// The package does not start the service: the user decides about that. If the service is running, an upgrade
// restarts it, and removing the package stops it.
const (
	afterInstall = `#!/bin/sh
set -e
if [ "$1" = configure ] && [ -n "$2" ] && [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	deb-systemd-invoke try-restart p2pshare.service >/dev/null || true
fi
`
	beforeRemoval = `#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
	deb-systemd-invoke stop p2pshare.service || true
fi
if [ "$1" = remove ] && command -v systemctl >/dev/null; then
	systemctl disable --quiet p2pshare.service || true
fi
`
)

// makeDeb returns a Debian package, which is an ar archive of two tar archives: see deb(5).
func (r *release) makeDeb(arch string, files []file, changes []byte) ([]byte, error) {
	if arch == "arm" {
		arch = "armhf"
	}
	version := r.packageVersion()
	news := fmt.Sprintf("p2pshare (%s) unstable; urgency=medium\n\n  * See changelog.gz for the changes.\n\n -- %s  %s\n",
		version, maintainer, r.modTime.Format(time.RFC1123Z))
	placed := []file{
		{path: docs + "changelog.gz", data: changes},
		{path: docs + "changelog.Debian.gz", data: []byte(news)},
		{path: "share/lintian/overrides/p2pshare", data: []byte(overrides)},
	}
	for _, f := range files {
		switch {
		case strings.HasPrefix(f.path, "share/powershell/") || f.path == docs+"INSTALL.txt":
			continue
		case strings.HasPrefix(f.path, "share/man/") || f.path == docs+"LICENSES-LINKED.txt":
			f.path += ".gz"
		}
		f.path = debPlaces.Replace(f.path)
		placed = append(placed, f)
	}
	var sums strings.Builder
	size := 0
	for i := range placed {
		f := &placed[i]
		if strings.HasSuffix(f.path, ".gz") {
			data, err := gzipBytes(f.data, gzip.BestCompression) // as Debian requires
			if err != nil {
				return nil, err
			}
			f.data = data
		}
		size += len(f.data)
		fmt.Fprintf(&sums, "%x  usr/%s\n", md5.Sum(f.data), f.path)
	}
	control := fmt.Sprintf(`Package: p2pshare
Version: %s
Architecture: %s
Maintainer: %s
Installed-Size: %d
Section: net
Priority: optional
Homepage: https://%s
Description: share files between peers, with no server
 Sends files to one person with a short code, or shares files and directories
 by name. Peers find each other on the local network and on the internet, and
 verify every byte with BLAKE3. Files are shared in place, without a copy.
`, version, arch, maintainer, (size+1023)/1024, module)
	about, err := makeTarGz("./", []file{
		{path: "control", data: []byte(control)},
		{path: "md5sums", data: []byte(sums.String())},
		{path: "postinst", data: []byte(afterInstall), executable: true},
		{path: "prerm", data: []byte(beforeRemoval), executable: true},
	}, r.modTime, true)
	if err != nil {
		return nil, err
	}
	data, err := makeTarGz("./usr/", placed, r.modTime, true)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	b.WriteString("!<arch>\n")
	for _, member := range []file{{path: "debian-binary", data: []byte("2.0\n")}, {path: "control.tar.gz", data: about}, {path: "data.tar.gz", data: data}} {
		fmt.Fprintf(&b, "%-16s%-12d%-6d%-6d%-8o%-10d`\n%s", member.path, r.modTime.Unix(), 0, 0, 0o100644, len(member.data), member.data)
		if len(member.data)%2 == 1 {
			b.WriteByte('\n')
		}
	}
	return b.Bytes(), nil
}

var (
	sinceTag = regexp.MustCompile(`-([0-9]+)-g([0-9a-f]+)`)
	notInDeb = regexp.MustCompile(`[^A-Za-z0-9.+~]`)
)

// packageVersion returns the version of the Debian package. Its revision is the time of the commit and the commit, so that
// apt installs a later build of the same version as an upgrade.
func (r *release) packageVersion() string {
	if r.commit == "" {
		return debVersion(r.version)
	}
	version, commit, _ := strings.Cut(r.programVersion(), "+")
	return version + "-" + r.modTime.Format("20060102150405") + "." + commit
}

// debVersion converts a version so that Debian sorts it correctly: v1.2.0-rc1 before
// v1.2.0, and v1.2.0-5-gabcdef (5 commits later) after it. Other texts, such as a bare
// commit, sort before all versions.
func debVersion(version string) string {
	v := sinceTag.ReplaceAllString(strings.TrimPrefix(version, "v"), "+$1.g$2")
	v = strings.ReplaceAll(v, "-dirty", "+dirty")
	if digits, _, dotted := strings.Cut(v, "."); !dotted || strings.Trim(digits, "0123456789") != "" || digits == "" {
		v = "0~" + v
	}
	return notInDeb.ReplaceAllString(strings.ReplaceAll(v, "-", "~"), ".") + "-1"
}

// gzipBytes compresses data. The gzip header has no file name and no time.
func gzipBytes(data []byte, level int) ([]byte, error) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, level)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(data)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}
