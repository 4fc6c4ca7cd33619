package catalog

import "go.etcd.io/bbolt"

// The keys of these buckets are entries of report.Term.Commands. Each bucket is created when it is first written.
var (
	bucketFarCommands  = []byte("far_commands")  // their shares have left the local network
	bucketKeptCommands = []byte("kept_commands") // their shares outlast them
)

// PutFarCommand records that the shares of a command have left the local network.
func (c *Catalog) PutFarCommand(id string) error { return c.setCommand(bucketFarCommands, true, id) }

// FarCommands returns the arguments of PutFarCommand.
func (c *Catalog) FarCommands() ([]string, error) { return c.listCommands(bucketFarCommands) }

// SetKeptCommand records whether the shares of a command outlast it.
func (c *Catalog) SetKeptCommand(id string, isKept bool) error {
	return c.setCommand(bucketKeptCommands, isKept, id)
}

// KeptCommands returns the commands whose shares outlast them.
func (c *Catalog) KeptCommands() ([]string, error) { return c.listCommands(bucketKeptCommands) }

func (c *Catalog) setCommand(bucket []byte, isListed bool, id string) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucket)
		switch {
		case err != nil:
			return err
		case isListed:
			return b.Put([]byte(id), []byte{1})
		}
		return b.Delete([]byte(id))
	})
}

func (c *Catalog) listCommands(bucket []byte) ([]string, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (ids []string, _ error) {
		if b := tx.Bucket(bucket); b != nil {
			for id := range entriesWithPrefix(b, nil) {
				ids = append(ids, string(id))
			}
		}
		return ids, nil
	})
}
