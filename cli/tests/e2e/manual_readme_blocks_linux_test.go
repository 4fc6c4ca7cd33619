package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

var headingOrBlock = regexp.MustCompile("(?ms)^## ([^\n]*)|^```(\\w*)([^\n]*)\n(.*?)\n```")

// successOfPrinted has the output that the commands end with, which the README tells a second person to type.
var successOfPrinted = map[string]string{
	"p2pshare config": "joined the bootstrap peer … has answered…",
	"p2pshare group":  "joined office…",
	"p2pshare get":    "saved photo.jpg …, every byte verified",
	"p2pshare sync":   "syncs ~/photos up to date; 2 files…",
}

// readPastedBlocks returns the README's blocks that a reader pastes whole. A block "sh ann bob" is pasted by these people.
// A block "text" after it is its output. If that is "text bob", it ends with a command, which Bob then pastes.
func readPastedBlocks(t *testing.T) (all []example) {
	t.Helper()
	readme, err := os.ReadFile(readmePath)
	lab.NoError(t, err)

	section := ""
	for i, m := range headingOrBlock.FindAllStringSubmatch(string(readme), -1) {
		heading, language, people, body := m[1], m[2], strings.Fields(m[3]), m[4]
		e := example{place: fmt.Sprintf("README.md, %s, block %d", section, i), section: section, command: body}

		switch {
		case heading != "":
			section = heading
		case language == "sh" && len(people) == 0:
			all = append(all, e)
		case language == "sh":
			for _, e.person = range people {
				all = append(all, e)
			}
		case language == "text" && len(all) > 0 && all[len(all)-1].section == section:
			all[len(all)-1].output = strings.Split(body, "\n")
			for _, e.person = range people {
				all = append(all, withPrintedCommand(e))
			}
		}
	}
	return all
}

// withPrintedCommand turns a line of output into the command that it contains, and sets the expected result.
func withPrintedCommand(e example) example {
	e.command = e.command[strings.Index(e.command, "p2pshare "):]
	name := strings.Join(strings.Fields(e.command)[:2], " ")
	e.output = []string{successOfPrinted[name]}
	return e
}
