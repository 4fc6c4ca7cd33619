package access

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// portName is the file in the data directory with the address of a loopback port and a secret, separated by a
// space. Peers listen on such a port where there can be no control socket. This is the case on Windows, which
// often can't delete the socket of a killed peer, not even after a restart of the system.
//
// A connection begins with a random challenge of 32 bytes and its HMAC-SHA256 with the secret as the key. The
// peer answers with the HMAC of the first 64 bytes, so that no other program can pretend to be the peer after
// a crash.
const portName = "control.port"

const (
	challengeLen = 32
	greetingLen  = challengeLen + sha256.Size
	// proofMax is how long a client waits for the answer. Another program that uses the port may never give one.
	proofMax = 30 * time.Second
)

// ListenControl opens the listener for commands of this user. The caller has locked the data directory.
func ListenControl(home string) (net.Listener, error) {
	path := filepath.Join(home, portName)
	var failed error
	if runtime.GOOS != "windows" {
		l, err := listenSocket(home)
		if err == nil {
			os.Remove(path) // the port of a killed peer; clients only lose time if it remains
			return l, nil
		}
		failed = err
	}
	l, err := listenControlPort(path)
	if err != nil {
		return nil, errors.Join(failed, err)
	}
	return l, nil
}

// RemoveControlFiles removes the files through which commands find the listener of ListenControl.
func RemoveControlFiles(home string) {
	for _, name := range []string{socketName, portName} { // the socket may be a symbolic link
		os.Remove(filepath.Join(home, name))
	}
}

func listenControlPort(path string) (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("open control port: %w", err)
	}
	secret := rand.Text()
	err = osfile.WriteFile(path, []byte(l.Addr().String()+" "+secret+"\n"))
	if info, e := os.Stat(path); err == nil && e == nil && runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
		err = errors.Join(fmt.Errorf("%s: other users can read it", path), os.Remove(path))
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &portListener{l, secret}, nil
}

type portListener struct {
	net.Listener
	secret string
}

func (l *portListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &greetedConn{Conn: conn, greet: sync.OnceValue(func() error { return answerAuthChallenge(conn, l.secret) })}, nil
}

// greetedConn answers the client's challenge in the first call of Read, so that a slow client can't block Accept. After a wrong
// challenge, the connection looks closed, so that the HTTP server sends nothing.
type greetedConn struct {
	net.Conn
	greet func() error
}

func (c *greetedConn) Read(b []byte) (int, error) {
	if c.greet() != nil {
		return 0, io.EOF
	}
	return c.Conn.Read(b)
}

func answerAuthChallenge(conn net.Conn, secret string) error {
	greeting := make([]byte, greetingLen)
	if _, err := io.ReadFull(conn, greeting); err != nil {
		return err
	}
	if !hmac.Equal(greeting[challengeLen:], computeMAC(secret, greeting[:challengeLen])) {
		return errors.New("the client does not know the secret")
	}
	_, err := conn.Write(computeMAC(secret, greeting))
	return err
}

func computeMAC(secret string, data []byte) []byte {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write(data)
	return mac.Sum(nil)
}

// DialControl connects to the peer that runs on a data directory. On Windows, peers of earlier versions listen
// on the socket.
func DialControl(ctx context.Context, home string) (net.Conn, error) {
	if conn, err := dialControlPort(ctx, filepath.Join(home, portName)); err == nil {
		return conn, nil
	}
	return new(net.Dialer).DialContext(ctx, "unix", controlSocketDialPath(home))
}

func dialControlPort(ctx context.Context, path string) (net.Conn, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	addr, secret, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if err := authenticateWithSecret(ctx, conn, secret); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// authenticateWithSecret proves to the peer that this client knows the secret, and checks the same of the peer.
func authenticateWithSecret(ctx context.Context, conn net.Conn, secret string) error {
	ctx, cancel := context.WithTimeout(ctx, proofMax)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	greeting := make([]byte, challengeLen, greetingLen)
	rand.Read(greeting)
	greeting = append(greeting, computeMAC(secret, greeting)...)
	if _, err := conn.Write(greeting); err != nil {
		return err
	}
	answer := make([]byte, sha256.Size)
	if _, err := io.ReadFull(conn, answer); err != nil {
		return err
	}
	if !hmac.Equal(answer, computeMAC(secret, greeting)) {
		return errors.New("another program uses the control port")
	}
	return nil
}
