package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNewTokenIsAnotherAndPrivate(t *testing.T) {
	home := t.TempDir()
	first, err := createAndSaveToken(home)
	if err != nil {
		t.Fatal(err)
	}
	second, err := createAndSaveToken(home)
	if err != nil {
		t.Fatal(err)
	}
	if first == second || len(second) != 64 {
		t.Errorf("tokens %q and %q, want two different ones of 64 digits", first, second)
	}
	data, err := os.ReadFile(filepath.Join(home, TokenName))
	if err != nil || strings.TrimSpace(string(data)) != second {
		t.Errorf("token file holds %q, %v, want %q", data, err, second)
	}
	info, err := os.Stat(filepath.Join(home, TokenName))
	if err != nil {
		t.Fatal(err)
	}
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("token file has mode %o, want 600", mode)
	}
	entries, err := os.ReadDir(home)
	if err != nil || len(entries) != 1 {
		t.Errorf("home holds %v, %v, want the token alone", entries, err)
	}
}

func TestTokenThatOthersCouldReadIsDrawnAnew(t *testing.T) {
	home := t.TempDir()
	first, err := LoadOrCreateToken(home)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(home, TokenName)
	if again, err := LoadOrCreateToken(home); err != nil || again != first {
		t.Errorf("the token was %s, and is %s, %v", first, again, err)
	}
	for what, spoil := range map[string]func() error{
		"readable by others": func() error { return os.Chmod(path, 0o644) },
		"cut off":            func() error { return os.Truncate(path, 10) },
		"empty":              func() error { return os.Truncate(path, 0) },
	} {
		before, _ := LoadOrCreateToken(home)
		if err := spoil(); err != nil {
			t.Fatal(err)
		}
		after, err := LoadOrCreateToken(home)
		info, _ := os.Stat(path)
		if err != nil || after == before || len(after) != 64 || info.Mode().Perm() != 0o600 {
			t.Errorf("of a token that is %s: %s, %v, mode %v", what, after, err, info.Mode())
		}
	}
}
