package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/links"
	"github.com/p2pshare/p2pshare/node/osfile"

	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
	"rsc.io/qr"
)

type serveLinkFlags struct {
	links.ServeLinkRequest
	expire time.Duration
	max    string
}

func (a *app) serveLinkCommand() *cobra.Command {
	var f serveLinkFlags
	cmd := &cobra.Command{
		Use:   "serve-link [WHAT]",
		Short: "Share a file with browsers on the local network, by a link",
		Long: `It serves a file or directory as a web page until Ctrl-C, or until the link
expires. Everyone on the local network who has the link can open it in a browser,
without p2pshare. The part behind the # is a secret that browsers send to no other
server. The page is plain HTTP: whoever can listen on the network can read it all.
A local file that is not shared yet is shared by the link only.

With the setting web_page it also prints a link that opens in any browser, on any
network, and is encrypted.

With --receive people can also send files. They are saved in that directory under
checked names, and replace nothing. Without WHAT the page only receives files.`,
		Example: "  p2pshare serve-link talk.mp4\n  p2pshare serve-link --receive ~/Downloads --expire 10m",
		Args:    expectArgs("one WHAT", 0, 1),
		RunE:    func(cmd *cobra.Command, args []string) error { return a.runServeLink(cmd, append(args, "")[0], f) },
	}
	flags := cmd.Flags()
	f.expire = time.Hour
	addSpanFlag(cmd, &f.expire, "expire", "serve it for this `SPAN`, for example 10m or 3d (default 1h)")
	flags.StringVar(&f.Address, "address", "", "serve at this `IP` address of this machine (default: the one on the local network)")
	flags.IntVar(&f.Port, "port", 0, "serve at this TCP `PORT` (default: a random one)")
	flags.StringVar(&f.Receive, "receive", "", "save files that people send in this `DIR`")
	flags.StringVar(&f.max, "receive-max", "64G", "accept files of up to this `SIZE` each")
	flags.IntVar(&f.ReceiveFiles, "receive-files", 10_000, "accept up to this `NUMBER` of files")
	flags.BoolVar(&f.Literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	addNetworkFlags(cmd)
	return cmd
}

func (a *app) runServeLink(cmd *cobra.Command, what string, f serveLinkFlags) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	req, err := f.makeRequest(cmd, what)
	if err != nil {
		return s.explainUnmountedTarget(f.Receive, err)
	}
	req.Peers, req.WebPage = s.takePeersForRequest(), s.takeWebPageForRequest()
	return a.connectAndRun(cmd.Context(), s, needServing, func(ctx context.Context, use *session) error {
		began := time.Now()
		end, err := use.ServeLink(ctx, req, a.printLinkEvent)
		if err != nil && ctx.Err() != nil && cmd.Context().Err() != nil {
			return nil // Ctrl-C is the normal end
		}
		switch {
		case err != nil:
		case time.Now().Round(0).Sub(began) < f.expire:
			a.printResult(end, "the link has ended, because it was stopped or its share was removed")
		default:
			a.printResult(end, "the link has expired")
		}
		return err
	})
}

func (f *serveLinkFlags) makeRequest(cmd *cobra.Command, what string) (req links.ServeLinkRequest, err error) {
	req = f.ServeLinkRequest
	req.What, req.Expire = what, f.expire.Seconds()
	if what == "" && f.Receive == "" {
		return req, commandUsageError(cmd, "serve-link needs WHAT, or --receive DIR for files that others send")
	}
	if f.expire < time.Second {
		return req, commandUsageError(cmd, "--expire %s is too short", f.expire)
	}
	if f.ReceiveFiles < 1 {
		return req, commandUsageError(cmd, "--receive-files must be at least 1")
	}
	if req.ReceiveBytes, err = parseSize(f.max); err != nil {
		return req, commandUsageError(cmd, "--receive-max %q is not a size", f.max)
	}
	if req.What, err = absoluteIfPath(what); err != nil {
		return req, err
	}
	_, here := os.Stat(req.What)
	if filepath.IsAbs(req.What) && here != nil {
		return req, here
	}
	if here == nil && !f.Literal {
		if req.Path, err = absolutePath(req.What); err != nil {
			return req, err
		}
	}
	if f.Receive != "" {
		if req.Receive, err = absolutePath(f.Receive); err != nil {
			return req, err
		}
		if !isDir(req.Receive) {
			return req, commandUsageError(cmd, "--receive %s is not a directory", osfile.Quote(f.Receive))
		}
	}
	return req, nil
}

func (a *app) printLinkEvent(e api.Event) {
	if a.json {
		a.emitJSON(e)
		return
	}
	switch e := e.(type) {
	case *api.Warning:
		a.printNote("%s", e.Message)
	case *links.ServingLink:
		for _, line := range qrLines(e.URL) {
			a.printInfo("%s", line)
		}
		a.printInfo("link     %s", e.URL)
		if e.WebLink != "" {
			a.printInfo("browser  %s", e.WebLink)
		}
		until := e.Expires.Local().Format("2006-01-02 15:04")
		if !e.ID.IsZero() {
			a.printInfo("serves   %s until %s", share.Escape(string(e.Name)), until)
		}
		if e.Receive != "" {
			a.printInfo("receives files into %s until %s", share.Escape(e.Receive), until)
		}
		a.printInfo("plain HTTP: others on this network can read it")
	case *api.Received:
		a.printInfo("received %s, %s, from %s", share.Escape(e.Path), sizeText(e.Size), e.From)
	}
}

// halfBlocks has a character for each pair of an upper and a lower square; true is black.
var halfBlocks = map[[2]bool]string{{false, false}: " ", {true, false}: "▀", {false, true}: "▄", {true, true}: "█"}

// qrLines draws a QR code with half-block characters, in black on white regardless of the terminal's colors.
// It returns nil if the text is too long.
func qrLines(text string) (lines []string) {
	code, err := qr.Encode(text, qr.L)
	if err != nil {
		return nil
	}
	const quiet = 2 // width of the white border; the standard requires 4, but terminals have a margin as well
	for y := -quiet; y < code.Size+quiet; y += 2 {
		var b strings.Builder
		b.WriteString("\x1b[30;107m")
		for x := -quiet; x < code.Size+quiet; x++ {
			b.WriteString(halfBlocks[[2]bool{code.Black(x, y), code.Black(x, y+1)}])
		}
		lines = append(lines, b.String()+"\x1b[0m")
	}
	return lines
}
