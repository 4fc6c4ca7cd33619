package sharing

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

type serveLinkFlags struct {
	links.ServeLinkRequest
	expire time.Duration
	max    string
}

// ServeLinkCommand returns the command p2pshare serve-link.
func ServeLinkCommand(con *console.Console) *cobra.Command {
	var f serveLinkFlags
	cmd := &cobra.Command{
		Use:   "serve-link [WHAT]",
		Short: "Share a file with browsers on the local network, by a link",
		Long: `It makes a link that any number of people on the local network can open in a
browser, over plain HTTP. For one person or a few, use p2pshare send.

It serves a file or folder as a web page until Ctrl-C, or until the link
expires. The part after the # is a secret that browsers send to no other server.
The page is plain HTTP, so others on the network can read it. A link to a path
has no hidden files, and changes no share. curl, wget, players and WebDAV
clients send the secret as their password.

With the setting web_page it also prints a link that opens in any browser, on any
network, and is encrypted.

With --receive people can also send files. They are saved in that folder under
checked names, and replace nothing. Without WHAT the page only receives files.`,
		Example: "  p2pshare serve-link talk.mp4\n  p2pshare serve-link --receive ~/Downloads --expire 10m",
		Args:    console.ExpectArgs("one WHAT", 0, 1),
		RunE:    func(cmd *cobra.Command, args []string) error { return runServeLink(con, cmd, append(args, "")[0], f) },
	}
	flags := cmd.Flags()
	f.expire = time.Hour
	console.AddSpanFlag(cmd, &f.expire, "expire", "serve it for this `SPAN`, for example 10m or 3d (default 1h)")
	flags.StringVar(&f.Address, "address", "", "serve at this `IP` address of this device (default: the one on the local network)")
	flags.IntVar(&f.Port, "port", 0, "serve at this TCP `PORT` (default: a random one)")
	flags.StringVar(&f.Receive, "receive", "", "save files that people send in this `DIR`")
	flags.StringVar(&f.max, "receive-max", "64G", "accept files of up to this `SIZE` each")
	flags.IntVar(&f.ReceiveFiles, "receive-files", 10_000, "accept up to this `NUMBER` of files")
	flags.BoolVar(&f.Literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	config.AddNetworkFlags(cmd)
	return cmd
}

func runServeLink(con *console.Console, cmd *cobra.Command, what string, f serveLinkFlags) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	req, err := f.makeRequest(cmd, what)
	if err != nil {
		return console.ExplainUnmountedTarget(s.Home, f.Receive, err)
	}
	req.Peers = s.TakePeersForRequest()
	req.WebPage = s.TakeWebPageForRequest()
	return con.RunWithOffers(cmd, "Serve", req.What, req.Literal, func(what string, literal bool) error {
		req.What = what
		req.Literal = literal
		return serveLinkUntilEnd(con, cmd, s, req, f)
	})
}

func serveLinkUntilEnd(con *console.Console, cmd *cobra.Command, s *config.Settings, req links.ServeLinkRequest, f serveLinkFlags) error {
	return connect.Run(cmd.Context(), con, s, connect.NeedServing, func(ctx context.Context, use *connect.Session) error {
		began := time.Now()
		end, err := use.ServeLink(ctx, req, func(e api.Event) { printLinkEvent(con, e) })
		if err != nil && ctx.Err() != nil && cmd.Context().Err() != nil {
			return nil // Ctrl-C is the normal end
		}
		switch {
		case err != nil:
		case time.Now().Round(0).Sub(began) < f.expire:
			con.PrintResult(end, "the link has ended, because it was stopped or its share was removed")
		default:
			con.PrintResult(end, "the link has expired")
		}
		return err
	})
}

func (f *serveLinkFlags) makeRequest(cmd *cobra.Command, what string) (req links.ServeLinkRequest, err error) {
	req = f.ServeLinkRequest
	req.What = what
	req.Expire = f.expire.Seconds()
	if what == "" && f.Receive == "" {
		return req, console.UsageError(cmd, "serve-link needs WHAT, or --receive DIR for files that others send")
	}
	if f.expire < time.Second {
		return req, console.UsageError(cmd, "--expire %s is too short", f.expire)
	}
	if f.ReceiveFiles < 1 {
		return req, console.UsageError(cmd, "--receive-files must be at least 1")
	}
	req.ReceiveBytes, err = human.ParseSize(f.max)
	if err != nil {
		return req, console.UsageError(cmd, "--receive-max %q is not a size", f.max)
	}
	req.What, err = console.AbsoluteIfPath(what)
	if err != nil {
		return req, err
	}
	_, here := os.Stat(req.What)
	if filepath.IsAbs(req.What) && here != nil {
		return req, here
	}
	if here == nil && !f.Literal {
		req.Path, err = console.AbsolutePath(req.What)
		if err != nil {
			return req, err
		}
	}
	if f.Receive != "" {
		req.Receive, err = console.AbsolutePath(f.Receive)
		if err != nil {
			return req, err
		}
		if !console.IsDir(req.Receive) {
			return req, console.UsageError(cmd, "--receive %s is not a folder", osfile.Quote(f.Receive))
		}
	}
	return req, nil
}

func printLinkEvent(con *console.Console, e api.Event) {
	if con.JSON {
		con.EmitJSON(e)
		return
	}
	switch e := e.(type) {
	case *api.Warning:
		con.PrintNote("%s", e.Message)
	case *api.Note:
		con.PrintNote("%s", e.Message)
	case *links.ServingLink:
		for _, line := range human.QRCode(e.URL) {
			con.PrintInfo("%s", line)
		}
		con.PrintInfo("link     %s", e.URL)
		if e.WebLink != "" {
			con.PrintInfo("browser  %s", e.WebLink)
		}
		con.PrintInfo("or run   %s", e.CurlCommand())
		until := e.Expires.Local().Format("2006-01-02 15:04")
		if !e.ID.IsZero() {
			con.PrintInfo("serves   %s until %s", share.Escape(string(e.Name)), until)
		}
		if e.Receive != "" {
			con.PrintInfo("receives files into %s until %s", share.Escape(e.Receive), until)
		}
		con.PrintInfo("plain HTTP: others on this network can read it")
	case *api.Received:
		con.PrintInfo("received %s, %s, from %s", share.Escape(e.Path), human.Size(e.Size), e.From)
	}
}
