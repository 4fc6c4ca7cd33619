// Command testlog lets .ci/run list the skipped tests, which go test names only among the output of all others, and the slow ones.
//
//	go test -json … | testlog record FILE   prints the result of each package and all failures, and appends the tests to FILE
//	testlog skipped FILE                    lists the tests that were skipped in each of those runs, by their reasons
//	go test -v -exec "testlog slow" …       lists the tests that need too much processor time for the quick set
//
// The exit code of record does not depend on the tests, so the shell needs the option pipefail.
package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "testlog:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) >= 2 && args[0] == "slow" { // the flags of go test follow
		return listSlow(args[1], os.Stdout)
	}
	if len(args) != 2 || (args[0] != "record" && args[0] != "skipped") {
		return errors.New("want record FILE, skipped FILE, or slow PROGRAM")
	}

	results, err := osfile.OpenFile(args[1], os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer results.Close()

	if args[0] == "record" {
		return recordEvents(os.Stdin, os.Stdout, results)
	}
	return listSkipped(results, os.Stdout)
}
