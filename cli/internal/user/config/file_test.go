package config

import (
	"errors"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestWindowsPathsGetAHint(t *testing.T) {
	for file, want := range map[string]string{
		`folder = "C:\Users\ann"`:                       `write folder = 'C:\Users\ann'`,
		`no_dht = true` + "\r\n" + `folder = "C:\temp"`: `write folder = 'C:\temp'`,
		`log_file = "\\nas\films"`:                      `write log_file = '\\nas\films'`,
		`folder = "C:\Users\O'Neil"`:                    `write folder = "C:\\Users\\O'Neil"`,
	} {
		var e *fault.Error
		if _, err := readSettingsWith(t, file, nil); !errors.As(err, &e) || e.Code != fault.Usage || e.Hint != want {
			t.Errorf("%s: %v, want the hint %s", file, err, want)
		}
	}
	for _, file := range []string{`folder = 'C:\Users\ann'`, `folder = "C:\\Users\\ann"`, `folder = "\\\\nas\\films"`, `folder = "C:/Users/ann"`} {
		if _, err := readSettingsWith(t, file, nil); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}
