package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPackages creates packages for two systems, with a small file instead of the program.
func TestPackages(t *testing.T) {
	testset.Long(t, "takes much processor time")
	dir := t.TempDir()
	r := release{version: "v1.2.0-rc1", modTime: time.Unix(1<<30, 0).UTC()}
	if err := os.WriteFile(filepath.Join(dir, "program"), []byte("a program"), 0o755); err != nil {
		t.Fatal(err)
	}
	files := map[string]map[string]string{}
	for _, target := range []string{"linux/arm64", "windows/amd64"} {
		names, err := r.makePackages(filepath.Join("..", ".."), dir, target, "program")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			data, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			files[name] = unpack(t, name, data)
		}
	}
	for name, want := range map[string][]string{
		"p2pshare_v1.2.0-rc1_linux_arm64.tar.gz": {"bin/p2pshare", "share/man/man1/p2pshare-get.1", "share/man/man1/p2pshare.1",
			"share/bash-completion/completions/p2pshare", "share/zsh/site-functions/_p2pshare", "share/fish/vendor_completions.d/p2pshare.fish",
			"lib/systemd/system/p2pshare.service", "lib/systemd/user/p2pshare.service",
			"share/doc/p2pshare/INSTALL.txt", "share/doc/p2pshare/LICENSE.txt", "share/doc/p2pshare/LICENSES-LINKED.txt"},
		"p2pshare_v1.2.0-rc1_windows_amd64.zip": {"p2pshare.exe", "INSTALL.txt", "LICENSES-LINKED.txt", "share/powershell/p2pshare.ps1"},
		"p2pshare_v1.2.0-rc1_linux_arm64.deb": {"usr/bin/p2pshare", "usr/share/man/man1/p2pshare.1.gz", "usr/share/zsh/vendor-completions/_p2pshare",
			"usr/share/applications/p2pshare.desktop", "usr/share/Thunar/sendto/p2pshare.desktop", "usr/share/icons/hicolor/scalable/apps/p2pshare.svg",
			"usr/lib/systemd/system/p2pshare.service", "usr/share/doc/p2pshare/copyright", "usr/share/doc/p2pshare/LICENSES-LINKED.txt.gz"},
	} {
		for _, path := range want {
			if files[name][path] == "" {
				t.Errorf("%s lacks %s", name, path)
			}
		}
	}
	linux := files["p2pshare_v1.2.0-rc1_linux_arm64.tar.gz"]
	windows := files["p2pshare_v1.2.0-rc1_windows_amd64.zip"]
	if text := r.installText("android/arm64"); !strings.Contains(text, "-C $PREFIX") {
		t.Errorf("Termux has no /usr/local:\n%s", text)
	}
	if got := linux["bin/p2pshare"]; got != "a program" {
		t.Errorf("the program is %q", got)
	}
	linked := linux["share/doc/p2pshare/LICENSES-LINKED.txt"]
	for _, part := range []string{"\nGo's standard library go1", "\ngithub.com/hashicorp/raft v", "Mozilla Public License", "Copyright 2009 The Go Authors", "\ngithub.com/prometheus/procfs v"} {
		if !strings.Contains(linked, part) {
			t.Errorf("what is linked for Linux lacks %q", part)
		}
	}
	if strings.Contains(windows["LICENSES-LINKED.txt"], "prometheus/procfs") {
		t.Error("what is linked for Windows has a module for Linux alone")
	}
	if page := linux["share/man/man1/p2pshare.1"]; !strings.Contains(page, `p2pshare v1.2.0\-rc1`) {
		t.Errorf("the manual page is not of this version: %.200s", page)
	}
}

// unpack returns the files of a package by path, without the top directory.
func unpack(t *testing.T, name string, data []byte) map[string]string {
	t.Helper()
	files := map[string]string{}
	folder := strings.TrimSuffix(strings.TrimSuffix(name, ".tar.gz"), ".zip") + "/"
	if strings.HasSuffix(name, ".zip") {
		z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range z.File {
			in, err := f.Open()
			if err != nil {
				t.Fatal(err)
			}
			text, err := io.ReadAll(in)
			if err != nil {
				t.Fatal(err)
			}
			files[strings.TrimPrefix(f.Name, folder)] = string(text)
		}
		return files
	}
	if strings.HasSuffix(name, ".deb") {
		dpkg, err := exec.LookPath("dpkg-deb")
		if err != nil {
			t.Skip("dpkg-deb is not there")
		}
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(dpkg, "--field", path, "Version", "Architecture").CombinedOutput(); err != nil || string(out) != "Version: 1.2.0~rc1-1\nArchitecture: arm64\n" {
			t.Errorf("dpkg-deb --field: %s, %v", out, err)
		}
		out, err := exec.Command(dpkg, "--fsys-tarfile", path).Output()
		if err != nil {
			t.Fatalf("dpkg-deb: %v", err)
		}
		data = out
		folder = "./"
	} else if z, err := gzip.NewReader(bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	} else {
		data, err = io.ReadAll(z)
		if err != nil {
			t.Fatal(err)
		}
	}
	for in := tar.NewReader(bytes.NewReader(data)); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return files
		} else if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		if header.Uid != 0 || header.Gid != 0 || header.ModTime.Unix() != 1<<30 || header.Mode&0o022 != 0 {
			t.Errorf("%s: %s belongs to %d:%d, mode %o, time %s", name, header.Name, header.Uid, header.Gid, header.Mode, header.ModTime)
		}
		files[strings.TrimPrefix(header.Name, folder)] = string(text)
	}
}

// A release must fail if a linked module has no licence.
func TestNoReleaseWithoutLicence(t *testing.T) {
	dir := t.TempDir()
	p := part{name: "example.com/m v1.0.0", root: dir, dirs: []string{dir}}
	for name, text := range map[string]string{"license.go": "package m", "NOTICE": "by us"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := p.licenceTexts(); err == nil || !strings.Contains(err.Error(), "example.com/m v1.0.0 has no licence text") {
		t.Errorf("licenceTexts = %q, %v", text, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "LICENCE.md"), []byte("do as you like"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := p.licenceTexts(); err != nil || !strings.Contains(text, "do as you like") || !strings.Contains(text, "by us") {
		t.Errorf("licenceTexts = %q, %v", text, err)
	}
}

func TestDebVersion(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.3":                "1.2.3-1",
		"v1.2.0-rc1":            "1.2.0~rc1-1",
		"v1.2.3-5-g9bcdef0":     "1.2.3+5.g9bcdef0-1",
		"v1.2.3-5-gabc-dirty":   "1.2.3+5.gabc+dirty-1",
		"9bcdef0":               "0~9bcdef0-1",
		"ci":                    "0~ci-1",
		"v2.0.0-beta_1+build:7": "2.0.0~beta.1+build.7-1",
	} {
		if got := debVersion(version); got != want {
			t.Errorf("debVersion(%q) = %q, want %q", version, got, want)
		}
	}
}
