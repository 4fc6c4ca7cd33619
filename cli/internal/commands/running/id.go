package running

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// IDCommand returns the command p2pshare id.
func IDCommand(con *console.Console) *cobra.Command {
	var name string
	var words bool
	cmd := &cobra.Command{
		Use:   "id [--words [DEVICE]]",
		Short: "Print this device's ID and addresses, or the key of a name",
		Long: `The addresses have the form that --peer and --bootstrap take. With --name it prints
the key under which that name is announced; this starts no daemon.

With --words it prints four words that stand for this device's ID, or for that of DEVICE.
They are easier to compare than an ID, and the web interface shows the same ones.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if words {
				return console.ExpectArgs("at most one DEVICE", 0, 1)(cmd, args)
			}
			return console.ExpectArgs("", 0, 0)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if words {
				return connect.RunCommand(con, cmd, connect.NeedHome, func(_ context.Context, use *connect.Session) error {
					return printPeerWords(con, use, args)
				})
			}
			if cmd.Flags().Changed("name") {
				return printNameKey(con, name)
			}
			return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
				return printIDAndAddrs(ctx, con, use)
			})
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "print the normalized form and the key of this `NAME`")
	cmd.Flags().BoolVar(&words, "words", false, "print the four words by which people compare a device")
	return cmd
}

func printIDAndAddrs(_ context.Context, con *console.Console, use *connect.Session) error {
	hello := use.Hello()
	if con.JSON {
		con.EmitJSON(struct {
			PeerID peer.ID  `json:"peer_id"`
			Addrs  []string `json:"addrs"`
		}{hello.PeerID, hello.Addrs})
		return nil
	}
	fmt.Fprintln(con.Out, hello.PeerID)
	for _, addr := range hello.Addrs {
		fmt.Fprintln(con.Out, addr)
	}
	con.NotePeerWords("to compare this ID, four words are enough: %s", hello.PeerID)
	return nil
}

// printPeerWords prints the words of the peer in args, or of this one.
func printPeerWords(con *console.Console, use *connect.Session, args []string) (err error) {
	p := use.Hello().PeerID
	if len(args) > 0 {
		args[0], err = con.ExpandDevice(args[0])
		if err != nil {
			return err
		}
		p, err = share.ReadTrust(use.Settings.Home).ParsePublisher(args[0])
		if err != nil {
			return err
		}
	}
	words := share.DeviceWords(p)
	con.PrintResult(struct {
		PeerID peer.ID  `json:"peer_id"`
		Words  []string `json:"words"`
	}{p, words}, "%s", strings.Join(words, " "))
	return nil
}

func printNameKey(con *console.Console, text string) error {
	name, err := share.ParseName(text)
	if err != nil {
		return err
	}
	key := hex.EncodeToString(name.Key())
	cid := share.KeyCID(name.Key())
	if con.JSON {
		con.EmitJSON(struct {
			Name   share.Name `json:"name"`
			Lookup string     `json:"lookup"`
			Key    string     `json:"key"`
			CID    string     `json:"cid"`
		}{name, name.Lookup(), key, cid})
		return nil
	}
	fmt.Fprintf(con.Out, "name    %s\nlookup  %s\nkey     %s\ncid     %s\n",
		share.Escape(string(name)), share.Escape(name.Lookup()), key, cid)
	return nil
}
