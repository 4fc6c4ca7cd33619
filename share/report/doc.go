// Package report defines the values that the library returns to its callers: shares ([Share]), manifests
// ([Manifest]), the progress of an operation ([Progress], measured by a [Meter]), the options, the result and the
// sources of a download ([GetOptions], [Got], [Tried], [SourceStat]), the results of a search ([Hit]), uploads
// ([Upload]), the trust book ([Trust]), and errors.
//
// Begin with errors.go and share.go.
package report
