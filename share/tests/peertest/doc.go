// Package peertest provides peers for tests. They speak the protocols of package wire and serve one file. A
// test can make them send wrong data, end a stream early or stay silent. Others lie about names, or on the local
// network. The package does not use the library or package fetch; see package librarytest.
package peertest
