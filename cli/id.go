package cli

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) idCommand() *cobra.Command {
	var name string
	var words bool
	cmd := &cobra.Command{
		Use:   "id [--words [PEER]]",
		Short: "Print this peer's ID and addresses, or the key of a name",
		Long: `The addresses have the form that --peer and --bootstrap take. With --name it prints
the key under which that name is announced; this starts no peer.

With --words it prints four words that stand for this peer's ID, or for that of PEER.
They are easier to compare than an ID, and the web interface shows the same ones.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if words {
				return expectArgs("at most one PEER", 0, 1)(cmd, args)
			}
			return expectArgs("", 0, 0)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if words {
				return a.runWithPeer(cmd, needHome, func(_ context.Context, use *session) error { return a.printPeerWords(use, args) })
			}
			if cmd.Flags().Changed("name") {
				return a.printNameKey(name)
			}
			return a.runWithPeer(cmd, needHome, a.printIDAndAddrs)
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "print the normalized form and the key of this `NAME`")
	cmd.Flags().BoolVar(&words, "words", false, "print the four words by which people compare a peer")
	return cmd
}

func (a *app) printIDAndAddrs(_ context.Context, use *session) error {
	hello := use.Hello()
	if a.json {
		a.emitJSON(struct {
			PeerID peer.ID  `json:"peer_id"`
			Addrs  []string `json:"addrs"`
		}{hello.PeerID, hello.Addrs})
		return nil
	}
	fmt.Fprintln(a.out, hello.PeerID)
	for _, addr := range hello.Addrs {
		fmt.Fprintln(a.out, addr)
	}
	a.notePeerWords("to compare this ID, four words are enough: %s", hello.PeerID)
	return nil
}

// printPeerWords prints the words of the peer in args, or of this one.
func (a *app) printPeerWords(use *session, args []string) (err error) {
	p := use.Hello().PeerID
	if len(args) > 0 {
		if p, err = share.ReadTrust(use.settings.home).ParsePublisher(args[0]); err != nil {
			return err
		}
	}
	words := share.DeviceWords(p)
	a.printResult(struct {
		PeerID peer.ID  `json:"peer_id"`
		Words  []string `json:"words"`
	}{p, words}, "%s", strings.Join(words, " "))
	return nil
}

// notePeerWords prints a note with the words of a peer, if a person reads the output. Scripts don't wait for them.
func (a *app) notePeerWords(format string, p peer.ID) {
	if isTerminal(a.io.Out) && !a.quiet {
		a.out.Flush() // the note belongs below the ID; the command reports an error of the output when it ends
		a.printNote(format, strings.Join(share.DeviceWords(p), " "))
	}
}

func (a *app) printNameKey(text string) error {
	name, err := share.ParseName(text)
	if err != nil {
		return err
	}
	key := hex.EncodeToString(name.Key())
	cid := share.KeyCID(name.Key())
	if a.json {
		a.emitJSON(struct {
			Name   share.Name `json:"name"`
			Lookup string     `json:"lookup"`
			Key    string     `json:"key"`
			CID    string     `json:"cid"`
		}{name, name.Lookup(), key, cid})
		return nil
	}
	fmt.Fprintf(a.out, "name    %s\nlookup  %s\nkey     %s\ncid     %s\n",
		share.Escape(string(name)), share.Escape(name.Lookup()), key, cid)
	return nil
}
