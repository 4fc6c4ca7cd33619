package mainline

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestSparesLeaveFilesForOthers(t *testing.T) {
	var ss Sockets
	listener, err := ss.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	const filesMax = 90
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: filesMax, Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
	for round := range 3 { // the last one runs out of files
		spares := ss.openSpares(sparesMax)
		for _, spare := range spares {
			defer spare.Close()
		}
		f, err := os.Open(os.DevNull)
		if err != nil || len(spares) == 0 || len(spares) > filesMax/3 {
			t.Fatalf("round %d: %d sockets, and then: %v", round, len(spares), err)
		}
		f.Close()
	}
}
