package access

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// TokenName is the file in the data directory with the bearer token that the API requires over TCP. Only this
// user can read it.
const TokenName = "api.token"

// tokenMax is the maximum length of a token that the user sets.
const tokenMax = 1024

var tokenForm = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[0-9a-f]{64}\n?$`) })

// LoadOrCreateToken returns the saved token of a data directory, so that mounted WebDAV drives, open pages and
// configured programs still work after a restart. It creates a new token if there is none, or if other users
// could read the file.
func LoadOrCreateToken(home string) (string, error) {
	f, err := osfile.Open(filepath.Join(home, TokenName))
	if err != nil {
		return createAndSaveToken(home)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || (runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0) {
		return createAndSaveToken(home)
	}
	text, err := io.ReadAll(io.LimitReader(f, 128))
	if err != nil || !tokenForm().Match(text) {
		return replaceDamagedToken(home, text)
	}
	return string(text[:64]), nil
}

// replaceDamagedToken keeps the damaged text in a file that status and doctor report. It does not rename the token's file,
// because a full disk has no other space for the new token.
func replaceDamagedToken(home string, damaged []byte) (string, error) {
	token, err := createAndSaveToken(home)
	if err == nil {
		osfile.WriteFile(osfile.DamagedName(filepath.Join(home, TokenName)), damaged) // the API also has to start on a full disk
	}
	return token, err
}

// TokenMin is the minimum length of a token that the user sets. It prevents others from guessing the token by
// trial and error.
const TokenMin = 12

// CheckToken returns an error if a user may not set this token. The error does not contain the token.
func CheckToken(token string) error {
	switch {
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("a token is one word of letters, digits and signs, as HTTP headers have them")
	case len(token) < TokenMin:
		return fmt.Errorf("a token has at least %d characters: openssl rand -hex 32 draws one", TokenMin)
	case len(token) > tokenMax:
		return fmt.Errorf("a token has at most %d characters", tokenMax)
	}
	return nil
}

// createAndSaveToken creates a random token and saves it in home. If the disk is full, it overwrites the previous token
// in place, which needs no space.
func createAndSaveToken(home string) (string, error) {
	token := newSecret()
	path := filepath.Join(home, TokenName)
	err := osfile.WriteFile(path, []byte(token+"\n"))
	if errors.Is(err, errno.NoSpace) || errors.Is(err, errno.QuotaExceeded) {
		err = overwriteToken(path, token+"\n")
	}
	if err != nil {
		return "", fmt.Errorf("write API token: %w", err)
	}
	return token, nil
}

// overwriteToken replaces the token in a file with one of the same length.
func overwriteToken(path, line string) error {
	f, err := osfile.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line)
	return errors.Join(err, f.Close())
}
