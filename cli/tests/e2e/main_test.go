// Package e2e tests the real program: separate processes with their own data directories, on loopback or in
// network namespaces that the test creates. Nearly all of these tests are in the long set. The scripts in
// cli/testdata/script test commands in the quick set.
//
// The name of each file begins with its subject:
//
//	share_    add, get, and the gateway
//	send_     codes, and files that wait at a third peer
//	follow_   followed directories
//	sync_     synced folders
//	swarm_    many devices that download the same share at once
//	group_    groups, pins and replicas
//	net_      local networks, routers, relays and IPFS
//	daemon_   running a daemon: its start, logs, metrics and API, containers and power cuts
//	web_      the web interface
//	link_     links for people without p2pshare, and the page that opens them
//	promise_  the promises that hold for every way to move a file
//	terminal_ styles, brief output and questions on a terminal
//	manual_   the examples of the manual, and its pager
//	bench_    the benchmarks
//	lab_      the tools of package lab, which all subjects use
//
// All subjects are in one package, so that the program is built only once, and tests that measure time can run alone.
package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	// This import makes the test cache depend on the source of the program.
	_ "github.com/p2pshare/p2pshare/cli"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// roles lists the functions that the test binary runs if it is started again with lab.RoleVariable set: see
// lab.RoleCommand.
var roles = map[string]func() error{
	"flood":            floodRole,
	"mdns":             mdnsRole,
	"hostile-provider": hostileProviderRole,
	"besieger":         openStreamsRole,
	"liar":             liarRole,
	"household":        runCrowdRole(runHousehold),
	"real-devices":     runCrowdRole(runRealDevices),
	"light-devices":    runCrowdRole(runLightDevices),
	"dial-devices":     runCrowdRole(dialDevices),
	"depart":           runCrowdRole(announceAndDepart),
	"await-names":      runCrowdRole(awaitNames),
	"find-names":       runCrowdRole(findNames),
	"tunnel":           tunnelRole,
	"library-download": runLibraryRole(downloadByLibrary),
	"library-fs":       runLibraryRole(copyFileSystem),
	"plain-dav":        servePlainDAV,
}

var builtProgram = flag.String("program", "", "absolute path of a built p2pshare to test; empty: build it")

func TestMain(m *testing.M) {
	if role, ok := roles[os.Getenv(lab.RoleVariable)]; ok {
		if err := role(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	// By these variables, daemons would find the developer's desktop on Linux, macOS and Windows.
	for _, name := range []string{"DBUS_SESSION_BUS_ADDRESS", "XDG_DATA_HOME", "USER", "USERNAME"} {
		os.Unsetenv(name)
	}
	flag.Parse()
	if testset.Quick() && flag.Lookup("test.bench").Value.String() == "" {
		os.Exit(m.Run())
	}
	if *builtProgram != "" {
		lab.Program = *builtProgram
		os.Exit(m.Run())
	}
	os.Exit(buildAndRun(m))
}

func buildAndRun(m *testing.M) int {
	dir, err := os.MkdirTemp("", "p2pshare-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	lab.Program = filepath.Join(dir, "p2pshare")
	if err := lab.Build(lab.Program); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}
