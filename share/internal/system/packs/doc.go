// Package packs is the format in which the versions of an encrypted pin share their parts. It does not know the network, the
// user's disk or the file keys; cli/manual/protocols-packs.md describes the format.
//
// A [Writer] (writer.go) cuts files into parts (cut.go), and fills packs (pack.go) with those that its [Ledger] lacks. It ends with
// the table of the version (table.go). A [Tree] (tree.go) follows the links (link.go) of that table. A [Recipe] makes a pack again.
package packs
