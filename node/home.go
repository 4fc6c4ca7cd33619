package node

import (
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/node/internal/self/envelope"
	"github.com/p2pshare/p2pshare/node/internal/self/home"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// ErrHomeLocked is matched by *HomeLockedError.
var ErrHomeLocked = home.ErrLocked

// ErrHomeUnusable is returned if the disk of a data directory can't be written to, or has no file locks.
var ErrHomeUnusable = home.ErrUnusable

type (
	// Home is an open data directory. It stays locked until Close, or until the process ends.
	Home = home.Home
	// HomeLockedError is returned by OpenHome when another process has the data directory open. Its field Dir
	// is the directory, and PID is the ID of the other process, or 0 if it is unknown.
	HomeLockedError = home.HomeLockedError
)

// OpenHome opens and locks a data directory, and creates it if necessary. If another process has locked it,
// OpenHome immediately returns a *HomeLockedError, which matches ErrHomeLocked. Other errors explain why the
// directory can't be used, and what to do.
func OpenHome(dir string) (*Home, error) { return home.Open(dir) }

// IsHome reports whether dir is the data directory of a peer.
func IsHome(dir string) bool { return home.Is(dir) }

// LoadIdentity returns the Ed25519 key in dir/identity.key, and creates it if there is no such file. It never
// replaces an existing file. The error for an unusable file names the file and the remedy.
func LoadIdentity(dir string) (crypto.PrivKey, error) { return home.LoadIdentity(dir) }

// WriteFile writes data to the file at path, with mode 0600, and replaces an existing file. After a crash at
// any moment, path holds either all of the old data or all of the new data. Only one goroutine of one process
// may write to a path at a time; see osfile.ReplaceFile for other cases.
func WriteFile(path string, data []byte) error { return osfile.WriteFile(path, data) }

// EnvelopeMax is the length of the longest encoded envelope, in bytes. Base64 adds a third, so the content
// may have about 48 KiB.
const EnvelopeMax = envelope.Max

// The kinds of signed messages.
const (
	KindPresence = envelope.KindPresence // a datagram on the local network
	KindManifest = envelope.KindManifest // a publisher's statement about its content
	KindName     = envelope.KindName     // the withdrawal of a published name, as a DHT value
	KindEpoch    = envelope.KindEpoch    // a group's membership, for peers outside the group
	KindBackup   = envelope.KindBackup   // a group's exported state
	KindMember   = envelope.KindMember   // a change of the devices of a synced folder
)

var (
	// ErrBadEnvelope is matched by the errors of DecodeEnvelope and Envelope.Open. The caller must ignore the
	// received data, because its sender did not sign it as a message of this kind.
	ErrBadEnvelope = envelope.ErrBad
)

type (
	// Envelope is one signed JSON message. Its content is unverified until Open has returned it. Its fields are:
	//
	//	Sender     an Ed25519 identity, which contains the public key
	//	Content    JSON; the signature covers exactly these bytes
	//	Signature  64 bytes
	Envelope = envelope.Envelope
	// Kind is the type of a signed message. The signature covers it, so that a message of one kind does not
	// pass as another.
	Kind = envelope.Kind
)

// Seal signs content as a message of the given kind. The key must be Ed25519, and content must satisfy
// strictjson.Decode.
func Seal(key crypto.PrivKey, kind Kind, content []byte) (Envelope, error) {
	return envelope.Seal(key, kind, content)
}

// DecodeEnvelope decodes the output of Envelope.Encode. It does not verify the signature; Envelope.Open does.
// Errors match ErrBadEnvelope, and strictjson.ErrBad if the JSON is the reason.
func DecodeEnvelope(data []byte) (Envelope, error) { return envelope.Decode(data) }
