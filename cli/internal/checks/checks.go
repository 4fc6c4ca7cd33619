// Package checks has only tests. They check the repository as a whole: which packages may import each other (arch_test.go),
// formatting, names, the documentation of the public packages, that everything compiles for other systems, and the
// script .ci/test. They read the source code instead of importing it.
package checks
