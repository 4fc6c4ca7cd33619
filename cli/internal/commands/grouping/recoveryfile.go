package grouping

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// recoveryMax limits the length of a recovery file in bytes. A group's link has at most 8 KiB.
const recoveryMax = 256 << 10

// readRecoveryFile reads a recovery file, which may have the links of several groups, or the words alone. -
// means standard input.
func readRecoveryFile(ctx context.Context, con *console.Console, path string) (r seal.Recovery, links []string, err error) {
	var text string
	if path == "-" && console.IsTerminal(con.IO.In) {
		text, err = askRecoveryWords(ctx, con)
	} else {
		text, err = readKeyFileOrStdin(con, path, recoveryMax)
	}
	if err != nil {
		return r, nil, err
	}
	words, links := groups.SplitRecoveryFile(text)
	r, err = seal.ParseRecovery(words)
	if err != nil {
		err = fault.Errorf(fault.Usage, "there is no recovery phrase for encrypted files in %s: %s", share.Escape(path), fault.OneLine(err.Error())).
			WithHint("it has 12 words, which the first p2pshare pin --sealed printed, or saved with --recovery-file")
	}
	return r, links, err
}

func isRecoveryPhrase(words string) bool {
	_, err := seal.ParseRecovery(words)
	return err == nil
}

// askRecoveryWords reads the words of a recovery phrase from a terminal. They may be on several lines.
func askRecoveryWords(ctx context.Context, con *console.Console) (text string, err error) {
	in := bufio.NewReaderSize(con.IO.In, console.TypedMax)
	for n := 0; n < seal.RecoveryWords && err == nil; n = len(seal.SplitWords(text)) {
		var line string
		line, err = con.Ask(ctx, in, fmt.Sprintf("word %d of %d: ", n+1, seal.RecoveryWords))
		text += line + " "
	}
	return text, err
}

// useOrCreateRecoveryFile adds the public parts of the recovery phrase in a file to the request. It creates the file if
// it does not exist.
func useOrCreateRecoveryFile(ctx context.Context, con *console.Console, req *groups.PinRequest, path string) (created bool, err error) {
	r, _, err := readRecoveryFile(ctx, con, path)
	created = errors.Is(err, fs.ErrNotExist)
	if created {
		r = seal.NewRecovery()
		err = createRecoveryFile(path, r)
	}
	if err != nil {
		return false, err
	}
	owner, err := sealed.OwnerOf(r)
	req.Sealed.Owner = &owner
	return created, err
}

func createRecoveryFile(path string, r seal.Recovery) error {
	f, err := osfile.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(groups.FormatRecoveryFile(r))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		err = errors.Join(err, os.Remove(path)) // the disk may be full
	}
	return err
}

func saveLinkInRecoveryFile(con *console.Console, file, text string) error {
	link, err := coord.ParseLink(text)
	if err != nil {
		return err
	}
	old, err := readKeyFileOrStdin(con, file, recoveryMax)
	if err != nil {
		return err
	}
	now, found := groups.ReplaceGroupLink(old, link.Group, text)
	if !found {
		now = strings.TrimRight(old, "\r\n") + "\ngroup: " + text + "\n"
	}
	if now == old {
		return nil
	}
	file, err = filepath.EvalSymlinks(file)
	if err != nil {
		return err
	}
	return osfile.WriteFile(file, []byte(now))
}
