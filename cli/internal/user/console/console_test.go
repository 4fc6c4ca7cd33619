package console

import "strings"

func newTestConsole() (c *Console, out, err *strings.Builder) {
	out, err = new(strings.Builder), new(strings.Builder)
	return New(IO{Out: out, Err: err, Env: func(string) string { return "" }}), out, err
}
