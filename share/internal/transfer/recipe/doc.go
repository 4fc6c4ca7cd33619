// Package recipe builds the new version of a file from an old one, so that only the changes are downloaded, even if the
// other data has moved to another offset.
//
// The recipe of a chunk group lists the lengths and short hashes of its chunks. The content decides where a chunk ends, so
// the same data has the same chunks at any offset. The downloading peer finds these chunks in its old file, and requests
// the other bytes. A recipe is only a hint, because the assembled group is verified by the outboard like any other.
//
// Few recipes are needed. A matched chunk shows how far the data has moved, which is called the shift. The groups before
// and after it have usually moved equally far, so they are read at that shift and verified. One insertion therefore costs
// one recipe, whatever the size of the file.
//
//	recipe.go    the chunker and the format, for both peers
//	assembly.go  chooses the groups to try, and copies those with a known shift
//	match.go     finds the chunks of a recipe in the old file
//	exchange.go  requests recipes and byte ranges from one peer
//	sources.go   chooses that peer
//	budget.go    ends the search where a download is faster
//
// The package does not choose the old file or write the new one (package saving), and does not answer requests (package
// serve). cli/manual/protocols-recipes.md describes the protocol. Begin with [Assembly.Run].
package recipe
