package grouping

import (
	"os"
	"path"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// printPathVersions prints the answer for p2pshare pins NAME/PATH. It makes no table, because a table may break a long command.
func printPathVersions(con *console.Console, all groups.PinVersions) {
	for _, v := range all.Versions {
		size := ""
		if v.Path.What != "" {
			size = human.Size(v.Path.Size)
		}
		con.PrintResult(v, "%s  %9s  %-7s  %s", formatVersionDate(v.Date), size, v.Path.Change, describePathVersion(v))
	}
	noteDoubtsAboutVersions(con, all, readMemberNames(con))
}

// describePathVersion returns the command that restores the path, or the reason why there is none.
func describePathVersion(v groups.PinVersion) string {
	switch {
	case v.Path.What != "":
		return "p2pshare get " + fault.QuoteForShell(v.Path.What) + chooseTargetFlag(v)
	case v.Path.Change == groups.PathRemoved:
		return "this version does not have it"
	case v.Incomplete:
		return "no member that is online has all of this version"
	case v.What == "":
		return "this version is encrypted, and this device can't open it"
	}
	return "this version could not be read now"
}

// chooseTargetFlag returns "", unless the working directory has the name already. The version is then saved beside that, with its date.
func chooseTargetFlag(v groups.PinVersion) string {
	name := path.Base(v.Path.What)
	if _, err := os.Lstat(name); err != nil {
		return ""
	}

	extension := path.Ext(name)
	if extension == name {
		extension = ""
	}
	dated := strings.TrimSuffix(name, extension) + v.Date.Local().Format("_2006-01-02_15.04.05") + extension
	return " -o " + fault.QuoteForShell(dated)
}
