package catalog

import "go.etcd.io/bbolt"

// The keys of bucketFarCommands are the entries of report.Term.Commands whose shares have left the local network. The bucket
// is created when it is first written.
var bucketFarCommands = []byte("far_commands")

// PutFarCommand records that the shares of a command have left the local network.
func (c *Catalog) PutFarCommand(id string) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketFarCommands)
		if err != nil {
			return err
		}
		return b.Put([]byte(id), []byte{1})
	})
}

// FarCommands returns the arguments of PutFarCommand.
func (c *Catalog) FarCommands() ([]string, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (ids []string, _ error) {
		if b := tx.Bucket(bucketFarCommands); b != nil {
			for id := range entriesWithPrefix(b, nil) {
				ids = append(ids, string(id))
			}
		}
		return ids, nil
	})
}
