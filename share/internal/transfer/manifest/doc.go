// Package manifest defines the documents that a publisher signs for its names. A [report.Manifest] says which
// file or directory a name means, and a [Withdrawal] revokes the manifest. Either can be the value record of
// the name in the DHTs ([Key], [Validator]). The package checks their format, signature and times. It does
// not use the catalog.
//
// Start with manifest.go; testdata/manifest.txt has examples.
package manifest
