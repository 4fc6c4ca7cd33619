package grouping

import (
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

func newTestConsole() (con *console.Console, out, err *strings.Builder) {
	out, err = new(strings.Builder), new(strings.Builder)
	return console.New(console.IO{Out: out, Err: err, Env: func(string) string { return "" }}), out, err
}
