package config

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/gofrs/flock"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// SwitchIPFS saves on as the setting ipfs. If on is nil, it only reads the setting. It returns whether the peer
// will use the public IPFS network after its next start.
func (s *Settings) SwitchIPFS(on *bool) (onAtNextStart bool, err error) {
	if s.IsClosed() && on != nil && *on {
		return false, node.ErrClosedNetwork
	}
	if on != nil {
		values := map[string]any{"ipfs": *on}
		if err := s.CheckNotOverridden(values); err != nil {
			return s.IPFS, err
		}
		return *on, Save(s.FilePath(), values)
	}
	if s.FindOverride("ipfs").By != "" {
		return s.IPFS, nil
	}
	file, err := readFile(s.FilePath())
	onAtNextStart, _ = strconv.ParseBool(cmp.Or(strings.Join(file["ipfs"], ""), strings.Join(file["internet"], ""))) // false if it is not set
	return onAtNextStart && file["network_key"] == nil, err
}

// Save changes values in a settings file. It keeps everything else: the comments, the order of the lines, the
// line endings and the encoding. Each value is a string, a []string, a bool, or nil to remove the key.
func Save(path string, values map[string]any) error {
	if len(values) == 0 {
		return nil
	}
	if _, changesKey := values["network_key"]; changesKey {
		if err := rememberFirstNetwork(filepath.Dir(path)); err != nil {
			return err
		}
	}
	defer lockSettings(filepath.Dir(path))()
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if err := editFile(path, values); err != nil {
		return explainUnsaved(path, fault.Of(err))
	}
	return nil
}

func explainUnsaved(path string, cause *fault.Error) error {
	if cause.Kind == fault.KindNoSpace {
		return fault.Errorf(fault.NoSpace, "%s can't be changed, because the disk is full", share.Escape(path)).
			WithHint("free some space and run the same command again").OfKind(fault.KindNoSpace)
	}
	return fault.Errorf(fault.Failed, "%s can't be changed from here: %s", share.Escape(path), cause.Message).
		WithHint("change that file with an editor").OfKind("config_not_editable")
}

// lockSettings keeps other processes from changing the settings of a data directory at the same time. If there is no lock
// within some seconds, for example in a read-only directory, the change is tried without one.
func lockSettings(home string) (unlock func()) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	lock := flock.New(filepath.Join(home, "config.lock"))
	if locked, _ := lock.TryLockContext(ctx, 5*time.Millisecond); locked {
		giveToOwnerOfDir(lock.Path())
	}
	return func() { lock.Close() }
}

// giveToOwnerOfDir makes a file that root has created in the data directory of another user readable for that user's daemon.
func giveToOwnerOfDir(path string) error {
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil || os.Geteuid() != 0 || console.FileOwnerUID(dir) == 0 {
		return err
	}
	return console.CopyOwner(dir, path)
}

func editFile(path string, values map[string]any) error {
	onlyRemoves := !slices.ContainsFunc(slices.Collect(maps.Values(values)), func(v any) bool { return v != nil })
	if _, err := readFile(path); err != nil && !onlyRemoves { // a removal may repair the file
		return err
	}
	old, err := os.ReadFile(path)
	exists := !errors.Is(err, fs.ErrNotExist)
	if err != nil && exists {
		return err
	}
	now, err := editContent(old, values)
	switch {
	case err != nil || bytes.Equal(now, old):
		return err
	case !exists:
		return cmp.Or(osfile.WriteFile(path, now), giveToOwnerOfDir(path))
	}
	if info, err := os.Stat(path); err == nil && hasSecret(values) && info.Mode()&0o077 != 0 {
		os.Chmod(path, info.Mode()&0o700) // if another user owns the file, the data directory still protects it
	}
	return rewriteUserFile(path, old, now)
}

func hasSecret(values map[string]any) bool {
	return slices.ContainsFunc(settingTable, func(row setting) bool { return row.kind == secretSetting && values[row.key] != nil })
}

// rewriteUserFile changes the content of a file from old to now, and keeps its owner, group and mode. It replaces the file
// where it can, because a crash then leaves one of the two contents. It writes in place if the file is a mount of its own, as in
// containers, or if this user may not create one like it.
func rewriteUserFile(path string, old, now []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	f, err := osfile.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		f.Close() // it was opened only to find out whether this user may write to it
	}
	if info.Mode()&0o200 == 0 || errors.Is(err, fs.ErrPermission) || errors.Is(err, errno.ReadOnly) { // root could write, but the owner does not want that
		return errors.New("it is read-only")
	}
	err = replaceKeepingOwner(path, info, now)
	if err == nil || errors.Is(err, errno.NoSpace) || errors.Is(err, errno.QuotaExceeded) || errors.Is(err, errno.DiskError) {
		return err
	}
	if err = overwriteFile(path, now); err != nil {
		overwriteFile(path, old) // if this also fails, the first error is the one to report
	}
	return err
}

func replaceKeepingOwner(path string, info fs.FileInfo, data []byte) error {
	f, err := osfile.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, console.CopyOwner(info, f.Name()), f.Chmod(info.Mode().Perm())); err != nil {
		return errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	return osfile.ReplaceFile(path, f)
}

func overwriteFile(path string, data []byte) error {
	f, err := osfile.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = errors.Join(f.Truncate(int64(len(data))), f.Sync())
	}
	return errors.Join(err, f.Close())
}

// editContent returns the content of a settings file with the given values set. As a check, it parses the new content. It
// returns an error if a given value is missing there, or if any other value has changed.
func editContent(data []byte, values map[string]any) ([]byte, error) {
	decoded, err := share.DecodeText(data)
	if err != nil {
		return nil, err
	}
	text := string(decoded)
	want, err := decodeTOML(text)
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if values[key] == nil {
			text = removeKey(text, key)
			delete(want, key)
			continue
		}
		literal, err := encodeTOMLValue(values[key])
		if err != nil {
			return nil, err
		}
		decoded, err := decodeTOML("v = " + literal)
		if err != nil {
			return nil, err
		}
		if !reflect.DeepEqual(want[key], decoded["v"]) {
			text = setValue(text, key, literal)
			want[key] = decoded["v"]
		}
	}
	if got, err := decodeTOML(text); err != nil || !reflect.DeepEqual(got, want) {
		return nil, errors.New("the changed file would have other values")
	}
	return encodeInOriginalEncoding(data, text), nil
}

// findAssignment returns where the line with a key begins in a TOML text, and where its value begins and ends. The TOML
// parser decides that, because a string can contain lines that look like settings.
func findAssignment(text, key string) (line, begin, end int, found bool) {
	assignment := regexp.MustCompile(`(?m)^[ \t]*["']?` + regexp.QuoteMeta(key) + `["']?[ \t]*=[ \t]*`)
	for _, at := range assignment.FindAllStringIndex(text, -1) {
		if _, err := decodeTOML(text[:at[0]]); err != nil {
			continue // the line is inside another value
		}
		for end := at[1]; end <= len(text); end++ {
			if end < len(text) && !strings.ContainsRune("#\r\n", rune(text[end])) {
				continue
			}
			if _, err := decodeTOML(text[at[0]:end]); err == nil {
				return at[0], at[1], len(strings.TrimRight(text[:end], " \t")), true
			}
		}
	}
	return 0, 0, 0, false
}

// removeKey removes the lines of a key from a TOML text. A comment after the value stays.
func removeKey(text, key string) string {
	line, _, end, found := findAssignment(text, key)
	if !found {
		return text
	}
	return text[:line] + strings.TrimPrefix(strings.TrimLeft(text[end:], " \t\r"), "\n")
}

// setValue replaces the value of a key in a TOML text. If the key is missing, it appends a line.
func setValue(text, key, literal string) string {
	if _, begin, end, found := findAssignment(text, key); found {
		return text[:begin] + literal + text[end:]
	}
	lineEnd := "\n"
	if strings.Contains(text, "\r\n") {
		lineEnd = "\r\n"
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += lineEnd
	}
	return text + key + " = " + literal + lineEnd
}

// encodeInOriginalEncoding encodes text like the file content old: as UTF-16 or UTF-8, with the same byte order mark or
// without one.
func encodeInOriginalEncoding(old []byte, text string) (data []byte) {
	const mark = "\ufeff"
	var order binary.AppendByteOrder
	switch {
	case bytes.HasPrefix(old, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case bytes.HasPrefix(old, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	case bytes.HasPrefix(old, []byte(mark)):
		return []byte(mark + text)
	default:
		return []byte(text)
	}
	for _, unit := range utf16.Encode([]rune(mark + text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}
