package config

import (
	"errors"
	"io"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// tokenMaxBytes limits the size of a token file. A larger file is probably the wrong one.
const tokenMaxBytes = 4096

// ReadAPIToken returns the API token that the user has set, or "". Call it only for a peer that serves, because the
// token file may be readable only by the daemon's user.
func (s *Settings) ReadAPIToken() (string, error) {
	file := s.Values["api_token_file"].Text()
	if s.apiToken == "" && file == "" {
		return "", nil
	}
	if s.apiToken != "" && file != "" {
		return "", console.GeneralUsageError("api_token (%s) and api_token_file (%s) are both set", s.Values["api_token"].from, s.Values["api_token_file"].from).
			WithHint("keep one of them")
	}
	if file == "" {
		if err := control.CheckToken(s.apiToken); err != nil {
			return "", console.GeneralUsageError("api_token (%s): %s", s.Values["api_token"].from, err)
		}
		return s.apiToken, nil
	}
	token, err := readToken(file)
	if err == nil {
		err = control.CheckToken(token)
	}
	if err != nil {
		return "", s.invalidValueError("api_token_file", file, err)
	}
	return token, nil
}

func readToken(path string) (string, error) {
	f, err := osfile.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, tokenMaxBytes+1))
	if len(text) > tokenMaxBytes {
		return "", errors.New("too long for a file that holds a token alone")
	}
	return strings.TrimSpace(string(text)), err
}
