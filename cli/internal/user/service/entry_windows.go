package service

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows/registry"
)

const (
	userKeys   = `HKCU\`
	commandKey = `\shell\open\command`
)

func readEntry(path string) (string, error) {
	if name, isKey := strings.CutPrefix(path, userKeys); isKey {
		key, err := registry.OpenKey(registry.CURRENT_USER, name+commandKey, registry.QUERY_VALUE)
		if err != nil {
			return "", err
		}
		defer key.Close()
		command, _, err := key.GetStringValue("")
		return command, err
	}
	if filepath.Ext(path) == ".lnk" {
		return readShortcut(path)
	}
	return readEntryFile(path)
}

func writeEntry(e entry) error {
	if name, isKey := strings.CutPrefix(e.path, userKeys); isKey {
		return errors.Join(setRegistryValue(name+commandKey, "", e.text), setRegistryValue(name, "", "URL:p2pshare"), setRegistryValue(name, "URL Protocol", ""))
	}
	if err := os.MkdirAll(filepath.Dir(e.path), 0o755); err != nil {
		return err
	}
	if filepath.Ext(e.path) == ".lnk" {
		return writeShortcut(e.path, e.text)
	}
	return writeAtomically(e.path, []byte(e.text), 0o644)
}

func setRegistryValue(path, name, value string) error {
	key, _, err := registry.CreateKey(registry.CURRENT_USER, path, registry.SET_VALUE)
	if err != nil {
		return err
	}
	defer key.Close()
	return key.SetStringValue(name, value)
}

func removeEntry(path string) error {
	name, isKey := strings.CutPrefix(path, userKeys)
	if !isKey {
		return os.Remove(path)
	}
	err := registry.DeleteKey(registry.CURRENT_USER, name+commandKey)
	for _, parent := range []string{`\shell\open`, `\shell`, ""} {
		registry.DeleteKey(registry.CURRENT_USER, name+parent) // fails if the user has added keys
	}
	return err
}
