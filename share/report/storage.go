package report

// CacheUsage is the size of the cache for data that is downloaded while it is read, in bytes.
type CacheUsage struct {
	Used int64 // on the disk
	Max  int64 // the quota
}

// CatalogRepaired is the result of repairing the catalog.
type CatalogRepaired struct {
	Kept   string   // path of the earlier file, which is kept
	Shares int64    // number of shares in the new catalog
	Lost   []string // paths of shares that must be added again
	// Replicas is true if the records of the replicas are in the new catalog. Otherwise, the replicas are found
	// in the store and verified after the next start.
	Replicas bool
	// LostFollowed is true if a followed directory may be missing from the new catalog. Its files are unchanged.
	LostFollowed bool
	// Intact is true if all records could be read. The name in Kept then does not call the file damaged.
	Intact bool
}
