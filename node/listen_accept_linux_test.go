package node

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
)

// fullPeerEnv, if set, makes TestFullPeer a peer.
const fullPeerEnv = "P2PSHARE_TEST_FULL_PEER"

// TestFullPeer is the child process of TestAPeerThatHadNoFilesLeftIsReached: a peer that can open no file
// from its first line of output until the first byte of its standard input.
func TestFullPeer(t *testing.T) {
	if os.Getenv(fullPeerEnv) == "" {
		t.Skip("only as a child process")
	}
	n, _ := start(t, Config{NoDHT: true})
	network, address, err := manet.DialArgs(n.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil { // open files stay open
		t.Fatal(err)
	}
	fmt.Println(network, address)
	if _, err := io.ReadFull(os.Stdin, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, os.Stdin)
}

// TestAPeerThatHadNoFilesLeftIsReached connects to a peer whose process has as many files open as it may: the
// peer answers when it can open files again. The peer is a process of its own, because the limit applies to
// everything in a process.
func TestAPeerThatHadNoFilesLeftIsReached(t *testing.T) {
	child := exec.Command(os.Args[0], "-test.run=^TestFullPeer$")
	child.Env = append(os.Environ(), fullPeerEnv+"=1")
	stdin, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { child.Process.Kill(); child.Wait() })
	line, err := bufio.NewReader(stdout).ReadString('\n')
	network, address, found := strings.Cut(strings.TrimSpace(line), " ")
	if err != nil || !found {
		t.Fatalf("child says %q, %v, want its address", line, err)
	}

	c, err := net.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	hello := make([]byte, len(multistreamHeader))
	c.SetDeadline(time.Now().Add(2 * transports.AcceptAgain)) // a listener that has ended would close the connection
	if _, err := c.Read(hello); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("a full peer's caller gets %v, want a timeout", err)
	}
	if _, err := stdin.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(c, multistreamHeader); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, hello); err != nil || string(hello) != multistreamHeader {
		t.Errorf("when the peer can open files again, its caller gets %q, %v", hello, err)
	}
}

// TestSilentCallersKeepNobodyOut has many connections say nothing. A new peer still gets in.
func TestSilentCallersKeepNobodyOut(t *testing.T) {
	n, _ := start(t, Config{NoDHT: true})
	network, address, err := manet.DialArgs(n.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	for range 300 {
		c, err := net.Dial(network, address)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	other, _ := start(t, Config{NoDHT: true})
	if err := other.Connect(t.Context(), n.AddrInfo()); err != nil {
		t.Error(err)
	}
}
