package config

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// FileName is the name of the settings file in the data directory.
const FileName = "config.toml"

// fileMax is the maximum size of the settings file in bytes.
const fileMax = 1 << 20

// readFile returns the values in a settings file, by their keys. A missing file has none.
func readFile(path string) (map[string][]string, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil && info.Size() > fileMax {
		return nil, console.GeneralUsageError("%s has more than %d bytes", share.Escape(path), fileMax)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var raw map[string]any
	text, err := share.DecodeText(data)
	if line := correctedWindowsPathLine(string(text)); line != "" {
		return nil, console.GeneralUsageError("%s: \\ has a special meaning between \" and \"", share.Escape(path)).WithHint("write %s", line)
	}
	if err == nil {
		raw, err = decodeTOML(string(text))
	}
	if err != nil {
		hint := "correct the file, or remove it"
		if errors.Is(err, errNotUTF8) {
			hint = "save the file in the encoding UTF-8"
		}
		return nil, console.GeneralUsageError("%s: %s", share.Escape(path), fault.OneLine(strings.TrimPrefix(err.Error(), "toml: "))).
			WithHint("%s", hint)
	}
	file := map[string][]string{}
	for key, v := range raw {
		i := slices.IndexFunc(settingTable, func(s setting) bool { return s.key == key })
		if i < 0 {
			return nil, console.GeneralUsageError("%s: unknown key %q", share.Escape(path), key).
				WithHint("known keys are %s", strings.Join(Keys(), ", "))
		}
		texts, ok := settingTable[i].kind.tomlValueToTexts(v)
		if !ok {
			return nil, console.GeneralUsageError("%s: %s must be %s", share.Escape(path), key, settingTable[i].kind)
		}
		file[key] = texts
	}
	return file, nil
}

// windowsPath matches a setting with a path such as "C:\Users\ann" or "\\nas\films" between double quotes.
var windowsPath = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^[ \t]*(\w+)[ \t]*=[ \t]*"([A-Za-z]:\\[^"\r\n]*|\\\\[^"\r\n]*)"`)
})

// correctedWindowsPathLine looks in a settings file for a Windows path whose backslashes TOML would read as escape
// sequences. It returns the first such line, corrected, or "". The TOML parser does not find all of these mistakes:
// "C:\temp" is valid, and contains a tab.
func correctedWindowsPathLine(text string) string {
	for _, m := range windowsPath().FindAllStringSubmatch(text, -1) {
		key, path := m[1], m[2]
		if !slices.Contains(pathKeys, key) || !strings.Contains(strings.ReplaceAll(path, `\\`, ""), `\`) {
			continue
		}
		if strings.Contains(path, "'") {
			return key + ` = "` + strings.ReplaceAll(path, `\`, `\\`) + `"`
		}
		return key + " = '" + path + "'"
	}
	return ""
}

// tomlValueToTexts converts a decoded TOML value to the form of value.texts. It returns false if the value has the wrong
// type for the setting. A number needs no quotes. A list may also be one string with commas, as in an environment variable.
func (k settingKind) tomlValueToTexts(v any) (texts []string, ok bool) {
	switch v := v.(type) {
	case string:
		if k == listSetting {
			return strings.Split(v, ","), true
		}
		return []string{v}, true
	case int64:
		return []string{strconv.FormatInt(v, 10)}, k == textSetting || k == secretSetting
	case float64:
		return []string{strconv.FormatFloat(v, 'f', -1, 64)}, k == textSetting
	case bool:
		return []string{strconv.FormatBool(v)}, k == boolSetting
	case []any:
		for _, item := range v {
			text, isText := item.(string)
			if !isText {
				return nil, false
			}
			texts = append(texts, text)
		}
		return texts, k == listSetting
	}
	return nil, false
}

// fileLine returns the line of the settings file that gives a setting this value.
func fileLine(row setting, texts []string) string {
	switch row.kind {
	case boolSetting:
		on, err := strconv.ParseBool(strings.Join(texts, ""))
		return row.key + " = " + strconv.FormatBool(on || err != nil)
	case listSetting:
		quoted := make([]string, len(texts))
		for i, text := range texts {
			quoted[i] = strconv.Quote(text)
		}
		return row.key + " = [" + strings.Join(quoted, ", ") + "]"
	}
	return row.key + " = " + strconv.Quote(strings.Join(texts, ""))
}
