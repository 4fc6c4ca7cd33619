package e2e

import (
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowGrown measures the processor time that small commands cost Ann's daemon: without a ballast, and with that of
// TestGrownDeviceActsLikeANewOne. status counts the ballast, so it may take ten times as long as with a tenth of it.
func rowGrown(x *trial) {
	young := newOffice(x, 0)
	tenth := newOffice(x, int(x.scaled(10, 0)))
	grown := newOffice(x, int(x.scaled(100, 1)))
	tenth.grow()
	grown.grow()

	repeats := int(x.scaled(50, 2)) // because the kernel counts processor time in steps of 10 ms
	measure := func(o *office, command string) func(int) time.Duration {
		return func(round int) time.Duration {
			commands := o.prepareSmall(command, round, repeats)
			before := o.awaitCalm()
			for _, args := range commands {
				o.must(o.ann, args...)
			}
			return (o.awaitCalm() - before) / time.Duration(repeats)
		}
	}
	small := []string{"add", "get", "pin"}
	var contenders []contender
	for _, command := range small {
		contenders = append(contenders, contender{command + ", new", measure(young, command)}, contender{command + ", grown", measure(grown, command)})
	}
	contenders = append(contenders, contender{"status, a tenth", measure(tenth, "status")}, contender{"status, grown", measure(grown, "status")})

	took := x.contest(0, contenders...)
	for _, command := range small {
		x.atMost(command+": grown by new", took[command+", grown"].median()/took[command+", new"].median(), 2, "×")
	}
	x.atMost("status: grown by a tenth", took["status, grown"].median()/took["status, a tenth"].median(), 10, "×")
}

// prepareSmall returns n command lines for Ann, each with a small file of its own.
func (o *office) prepareSmall(command string, round, n int) (commands [][]string) {
	format := fmt.Sprintf("to %s %d-%%d.txt", command, round)
	switch command {
	case "add":
		for _, file := range o.writeMany(o.ann, format, n) {
			commands = append(commands, []string{"add", file})
		}
	case "get":
		files := o.writeMany(o.bob, format, n)
		o.must(o.bob, append([]string{"add"}, files...)...)
		for _, file := range files {
			commands = append(commands, []string{"get", "bob/" + file})
		}
	case "pin":
		for _, file := range o.writeMany(o.ann, format, n) {
			commands = append(commands, []string{"pin", file, "--wait"})
		}
	default:
		for range n {
			commands = append(commands, []string{command})
		}
	}
	return commands
}

// awaitCalm waits for a second in which Ann's daemon does next to nothing, and returns its processor time before that second.
func (o *office) awaitCalm() (used time.Duration) {
	isCalm := eventually(o.t, func() bool {
		used = o.ann.daemon.CPU(o.t)
		lab.Pause(o.t.Context(), time.Second)
		return o.ann.daemon.CPU(o.t)-used <= lab.Tick
	})
	if !isCalm {
		o.t.Fatal("the daemon does not come to rest")
	}
	return used
}
