package sending

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// askToReplace lets a received file replace the file that has its name. It asks after the download, so that the sender does not
// wait for the answer, and the user can compare the two. Unless the user agrees, both stay.
func askToReplace(ctx context.Context, con *console.Console, saved *api.Done, name share.Name) error {
	if !isNumberedCopy(filepath.Base(saved.Path), string(name)) {
		return nil
	}
	older := filepath.Join(filepath.Dir(saved.Path), string(name))
	if info, err := os.Lstat(older); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	shown := share.Escape(console.RelativePath(older))
	answer, err := con.Ask(ctx, bufio.NewReaderSize(con.IO.In, console.AnswerMax), fmt.Sprintf("Replace your %s with it? [y/N] ", shown))
	if err != nil || !console.IsYes(answer) {
		return nil
	}
	if err := osfile.Rename(saved.Path, older); err != nil {
		return err
	}
	con.PrintInfo("replaced  %s", shown)
	return nil
}

// isNumberedCopy reports whether saved is name with nothing but a number added, as in "plan (2).txt". A name that was changed
// in another way, such as that of a hidden file, is one that the sender must not write to.
func isNumberedCopy(saved, name string) bool {
	at := strings.LastIndex(saved, " (")
	if at < 0 {
		return false
	}
	number, extension, _ := strings.Cut(saved[at+len(" ("):], ")")
	return strings.Trim(number, "0123456789") == "" && saved[:at]+extension == name
}
