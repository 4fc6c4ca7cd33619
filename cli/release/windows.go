package main

import (
	"bytes"
	_ "embed"
	"errors"
	"image/png"
	"os"
	"path/filepath"

	"github.com/tc-hib/winres"
	"github.com/tc-hib/winres/version"
)

// iconFile is cli/web/files/icon.svg, made with rsvg-convert -w 256.
//
//go:embed icon.png
var iconFile []byte

// manifest makes Windows 11 24H2 and later open no console for the program. In a terminal, it still uses that one.
const manifest = `<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<assembly xmlns="urn:schemas-microsoft-com:asm.v1" manifestVersion="1.0">
  <trustInfo xmlns="urn:schemas-microsoft-com:asm.v3">
    <security><requestedPrivileges><requestedExecutionLevel level="asInvoker" uiAccess="false"/></requestedPrivileges></security>
  </trustInfo>
  <application xmlns="urn:schemas-microsoft-com:asm.v3">
    <windowsSettings>
      <dpiAware xmlns="http://schemas.microsoft.com/SMI/2005/WindowsSettings">true</dpiAware>
      <consoleAllocationPolicy xmlns="http://schemas.microsoft.com/SMI/2024/WindowsSettings">detached</consoleAllocationPolicy>
    </windowsSettings>
  </application>
</assembly>
`

// buildLauncher builds cli/p2psharew.
func (r *release) buildLauncher(source, arch string) (file, error) {
	dir, err := os.MkdirTemp("", "p2pshare-release-")
	if err != nil {
		return file{}, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "p2psharew.exe")
	if err := r.buildCommand(source, "./cli/p2psharew", path, "windows", arch, "-H windowsgui -buildid="); err != nil {
		return file{}, err
	}
	data, err := os.ReadFile(path)
	return file{path: "bin/p2psharew", data: data, executable: true}, err
}

// addResources writes the icon, the version and the manifest into a program.
func (r *release) addResources(path string) error {
	resources, err := r.makeResources()
	if err != nil {
		return err
	}
	bare, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var complete bytes.Buffer
	if err := resources.WriteToEXE(&complete, bytes.NewReader(bare)); err != nil {
		return err
	}
	return os.WriteFile(path, complete.Bytes(), 0o755)
}

func (r *release) makeResources() (*winres.ResourceSet, error) {
	picture, err := png.Decode(bytes.NewReader(iconFile))
	if err != nil {
		return nil, err
	}
	icon, err := winres.NewIconFromResizedImage(picture, nil)
	if err != nil {
		return nil, err
	}
	var info version.Info
	err = errors.Join(info.Set(version.LangDefault, version.ProductName, "p2pshare"), info.Set(version.LangDefault, version.FileDescription, "p2pshare"))
	info.SetFileVersion(r.version)
	info.SetProductVersion(r.programVersion())
	var set winres.ResourceSet
	set.SetVersionInfo(info)
	return &set, errors.Join(err, set.SetIcon(winres.ID(1), icon), set.Set(winres.RT_MANIFEST, winres.ID(1), winres.LCIDDefault, []byte(manifest)))
}
