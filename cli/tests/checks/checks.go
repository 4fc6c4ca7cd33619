// Package checks has only tests. They check the repository as a whole: which packages may import each other
// (layers_test.go), that exported names stay (exported_test.go), the documentation of the public packages, and that
// everything compiles for other systems. They read the source code instead of importing it.
package checks
