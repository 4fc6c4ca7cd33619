// Package kit has small tools for all four top-level packages, such as osfile for files and chans for waiting. They know nothing of
// peers or shares, and are no part of the library.
package kit
