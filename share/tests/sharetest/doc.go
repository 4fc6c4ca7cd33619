// Package sharetest has helpers for the tests of package share and its internal packages. They create files,
// and data and keys that depend only on a seed. The package does not import package share, so that the tests
// of all these packages can use it.
package sharetest
