// Package offer manages offers: sets of files, or a text, that one peer sends to another. A [Desk] creates
// and receives them. Begin with sent.go, which names the six kinds of offers.
//
//	desk.go, store.go          runs the offers, ends expired ones, and stores them in a file
//	code.go, announce.go       an offer with a code: the sender checks the words of receivers, and announces it
//	guesses.go, slots.go       how many wrong and right codes it accepts
//	guests.go, upload.go       browsers and programs that use its link
//	withdraw.go                the user takes a file out of an offer
//	direct.go, inbox.go        an offer to a peer that is chosen by name: delivery and inbox
//	request.go                 a code with which others send files to this peer
//	invitation.go              a code with which a device joins a synced folder
//	deposit.go, custody.go     a sealed offer at its sender, and at the third peer where it waits for its receivers
//	serve.go, hash.go          the sender answers its receivers, also before the files are hashed
//	find.go, ask.go, watch.go  the receiver finds the sender of a code, requests the items, and watches the offer
//	silent.go                  how long that search waits for a peer that does not respond
//	unconfirmed.go             what the sender knows about a receiver that is gone without a report
//	reunion.go                 the peer that has typed a code meets its maker again after a loss
//	prove.go, lines.go         the lines of the two protocols
//
// The package does not transfer the files. They are downloaded by /p2pshare/data/1 like any other content,
// and Desk.Allows lets the receiver do that.
//
// There are two protocols, which cli/manual/protocols-offers.md describes: /p2pshare/code/1 proves the words
// of a code by CPace (package cpace), and /p2pshare/offer/1 lists what is in an offer. New errors can be
// added to both, but existing ones keep their meaning.
//
// The sender checks the receiver's confirmation before it sends its own. So an attacker on either side can
// test one guess of the words in each exchange, and can't use the data to test more guesses later. An
// exchange that ends before the confirmations reveals nothing, so only wrong confirmations are counted.
//
// Offers are not signed. The connection proves the identity of the sender to the receiver, and the receiver
// can't prove to others what it was offered.
package offer
