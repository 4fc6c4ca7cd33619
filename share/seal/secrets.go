package seal

import (
	"bytes"
	"io"

	"filippo.io/age"
)

// WrapSecrets encrypts the secrets of a pin for Head.Secrets. The other readers of the head can't open them.
func WrapSecrets(secrets []byte, device, phrase Recipient) ([]byte, error) {
	r, err := age.EncryptReader(bytes.NewReader(secrets), device.age, phrase.age)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// OpenSecrets returns the secrets of h, or nil if they were not wrapped for this identity. Check h with SealedBy first.
func (h Head) OpenSecrets(as Identity) []byte {
	r, err := age.Decrypt(bytes.NewReader(h.Secrets), as.age)
	if err != nil {
		return nil
	}
	secrets, err := io.ReadAll(r)
	if err != nil {
		return nil
	}
	return secrets
}
