package catalog

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Each share has a scope, which says who may download it. But there are also restricted files without a
// share: a part of a downloaded directory, a download in progress, and files that are no longer shared. Their
// scope is in a bucket that is created when it is first written:
//
//	restricted  "path" SHA-256(path)(32)  → Scope, JSON   a file or directory, with its files
//	            "id" content ID(32)       → Scope, JSON   limits the seeding of a content, and recognizes a download at its path
//
// Release 0.3.0 also wrote keys that begin with "file" and "copy". They are ignored.
var bucketRestricted = []byte("restricted")

// storedScope is a scope with its bounds, which its own JSON lacks.
type storedScope struct {
	report.Scope
	Bounds report.Bounds `json:"bounds,omitzero"`
	Cause  Cause         `json:"cause,omitempty"`
}

// restriction takes a missing cause for the user's, which only the user can loosen.
func (s storedScope) restriction() *Restriction {
	s.Scope.Bounds = s.Bounds
	return &Restriction{s.Scope, cmp.Or(s.Cause, CauseUser)}
}

// Cause is the reason why a path is restricted.
type Cause string

const (
	CauseUser     Cause = "user"     // this device's user has shared the path with limits
	CauseDownload Cause = "download" // a download with limits was saved there
	CauseLeftOut  Cause = "left_out" // a share has left the entry out, and only a command may add it
)

// Restriction is the scope of a path, with its cause.
type Restriction struct {
	report.Scope
	Cause Cause
}

var prefixOfPaths = []byte("path")

func restrictionKeyOfPath(path string) []byte {
	digest := sha256.Sum256([]byte(path))
	return slices.Concat(prefixOfPaths, digest[:])
}

func restrictionKeyOfID(id content.ID) []byte { return append([]byte("id"), id[:]...) }

// Restrict records a scope that the user has chosen for the file or directory at path, and for the files with these content
// IDs. If path is empty, it records the scope only for the content IDs.
func (c *Catalog) Restrict(path string, scope report.Scope, ids ...content.ID) error {
	if path == "" && len(ids) == 1 { // reading a file calls Restrict each time, so write only if the scope changes
		if old, err := c.Restricted(ids[0]); err != nil || (old != nil && *report.Both(old, &scope) == *old) {
			return err
		}
	}
	return c.RestrictPaths(Restriction{scope, CauseUser}, []string{path}, ids)
}

// RestrictPaths is like Restrict, for any cause and several paths.
func (c *Catalog) RestrictPaths(r Restriction, paths []string, ids []content.ID) error {
	if len(paths) > 0 && len(ids) > BatchMax { // the paths matter most, and the disk may have no room for all IDs
		if err := c.RestrictPaths(r, paths, nil); err != nil {
			return err
		}
	}

	keys, err := c.prepareRestrictionKeys(paths, r.Cause)
	if err != nil {
		return err
	}
	empty := content.Root(nil)
	for _, id := range ids {
		if id != empty { // all empty files have the same ID, so the scope would apply to each of them
			keys = append(keys, restrictionKeyOfID(id))
		}
	}

	encoded := map[string][]byte{} // by the present value; the files of a directory have few different ones
	return c.putMany(bucketRestricted, keys, func(key, old []byte) (value []byte, err error) {
		if bytes.HasPrefix(key, prefixOfPaths) {
			old = nil // the restriction of a path is replaced, and that of a content is narrowed
		}
		value, isEncoded := encoded[string(old)]
		if !isEncoded {
			value, err = encodeNarrowed(r, old)
			encoded[string(old)] = value
		}
		return value, err
	})
}

// prepareRestrictionKeys returns the keys under which the restriction of these paths is stored. These are the typed and the real
// form, so that it outlasts a change of a link, and the other spellings whose restriction it replaces.
func (c *Catalog) prepareRestrictionKeys(paths []string, cause Cause) (keys [][]byte, _ error) {
	var remembered []string
	for _, path := range paths {
		if path == "" {
			continue
		}

		place := c.Spellings.FindEntry(path)
		if cause == CauseUser {
			place = c.Spellings.Find(path)
			remembered = append(remembered, path) // its directory may become a link later
		} else if len(place) > 1 {
			remembered = append(remembered, c.Spellings.FindAlias(path))
		}

		for _, spelled := range c.Spellings.ListSpellings(place) {
			if spelled == path || spelled == place.Real() || c.hasRestrictionUnder(spelled) {
				keys = append(keys, restrictionKeyOfPath(spelled))
			}
		}
	}
	return keys, c.rememberSpellings(slices.Compact(remembered)...)
}

func (c *Catalog) hasRestrictionUnder(path string) bool {
	r, err := c.RestrictionUnder(path)
	return r != nil || err != nil
}

// encodeNarrowed returns the stored form of a restriction that satisfies both r and the stored one, which may be nil.
func encodeNarrowed(r Restriction, stored []byte) ([]byte, error) {
	old, err := decodeScope(stored)
	if err != nil {
		return nil, err
	}
	scope := report.Both(&r.Scope, old)
	return json.Marshal(storedScope{Scope: *scope, Bounds: scope.Bounds, Cause: r.Cause})
}

// RestrictionAt returns the recorded restriction of the place at path, or nil if there is none.
func (c *Catalog) RestrictionAt(path string) (*Restriction, error) {
	if !c.mayHaveRestrictions() {
		return nil, nil
	}
	return c.RestrictionUnder(c.ListSpellings(path)...)
}

// RestrictionUnder combines the restrictions that are stored under exactly these paths. It returns nil if there are none.
func (c *Catalog) RestrictionUnder(paths ...string) (*Restriction, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (all *Restriction, _ error) {
		for _, path := range paths {
			one, err := decodeRestriction(getOptional(tx, bucketRestricted, restrictionKeyOfPath(path)))
			if err != nil {
				return nil, err
			}
			all = combineRestrictions(all, one)
		}
		return all, nil
	})
}

// combineRestrictions returns a restriction that satisfies both. Each may be nil.
func combineRestrictions(a, b *Restriction) *Restriction {
	if a == nil || b == nil || *a == *b {
		return cmp.Or(a, b)
	}
	if b.Cause == CauseUser && a.Cause != CauseUser {
		a, b = b, a
	}
	return &Restriction{*report.Both(&a.Scope, &b.Scope), a.Cause}
}

func (c *Catalog) mayHaveRestrictions() bool {
	return c.db.mayHaveEntries(&c.db.facts.hasRestrictions, bucketRestricted)
}

// RestrictedAt returns the scope of RestrictionAt, or nil.
func (c *Catalog) RestrictedAt(path string) (*report.Scope, error) {
	r, err := c.RestrictionAt(path)
	if r == nil {
		return nil, err
	}
	return &r.Scope, err
}

// Restricted returns the recorded scope of a content ID, or nil if there is none.
func (c *Catalog) Restricted(id content.ID) (*report.Scope, error) {
	return c.recordedRestriction(func() [][]byte { return [][]byte{restrictionKeyOfID(id)} })
}

// recordedRestriction combines the scopes that are recorded for the keys into one that satisfies all of them. It
// returns nil if there are none. It calls keys() only if the catalog has recorded any scopes, to save time,
// because recordedRestriction is called for each added file.
func (c *Catalog) recordedRestriction(keys func() [][]byte) (scope *report.Scope, err error) {
	if !c.mayHaveRestrictions() {
		return nil, nil
	}
	err = c.db.View(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketRestricted)
		if b == nil {
			return nil
		}
		for _, key := range keys() {
			one, err := decodeScope(b.Get(key))
			if err != nil {
				return err
			}
			scope = report.Both(scope, one)
		}
		return nil
	})
	return scope, err
}

func decodeScope(data []byte) (*report.Scope, error) {
	r, err := decodeRestriction(data)
	if r == nil {
		return nil, err
	}
	return &r.Scope, err
}

func decodeRestriction(data []byte) (*Restriction, error) {
	if data == nil {
		return nil, nil
	}
	var stored storedScope
	err := json.Unmarshal(data, &stored)
	return stored.restriction(), err
}

// Unrestrict deletes the recorded scopes of path and of these content IDs. It does not follow a link at the end of path.
func (c *Catalog) Unrestrict(path string, ids ...content.ID) error {
	var keys [][]byte
	for _, spelled := range c.listEntrySpellings(path) {
		keys = append(keys, restrictionKeyOfPath(spelled))
	}
	for _, id := range ids {
		keys = append(keys, restrictionKeyOfID(id))
	}
	known, err := c.recordedRestriction(func() [][]byte { return keys })
	if err != nil || known == nil { // usually no scope is recorded, so nothing is written
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		for _, key := range keys {
			if err := tx.Bucket(bucketRestricted).Delete(key); err != nil {
				return err
			}
		}
		return nil
	})
}
