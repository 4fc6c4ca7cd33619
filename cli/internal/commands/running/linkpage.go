package running

import (
	"bytes"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/page"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// WebCommand returns the command p2pshare web.
func WebCommand(con *console.Console) *cobra.Command {
	var output string
	var force bool
	cmd := &cobra.Command{
		Use:   "web -o DIR",
		Short: "Write the page for links, to host (ui opens the web interface)",
		Long: `Copy the files in DIR to any web host with https://, and write the address into
config.toml, as the command prints it. From then on send and add --link print
links that work in every browser, without p2pshare.

The page is a single file, index.html. The others are only for phones: with them, the
page can be added to the home screen. The web host sees neither your files nor the
part of a link after the #.

Run the command again after an update of p2pshare. It replaces files in DIR only if
they are an earlier version of this page.`,
		Example: "  p2pshare web -o public",
		Args:    console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if output == "" {
				return console.UsageError(cmd, "name the folder for the files with -o DIR")
			}
			return runWeb(con, cmd, output, force)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "write the files into this `DIR`")
	cmd.Flags().BoolVar(&force, "force", false, "replace other files with the same names")
	return cmd
}

func runWeb(con *console.Console, cmd *cobra.Command, output string, force bool) error {
	home, err := config.FindHome(con, cmd)
	if err != nil {
		return err
	}
	dir, err := console.AbsolutePath(output)
	if err != nil {
		return err
	}
	if err := writeLinkPage(dir, force); err != nil {
		return err
	}
	configFile := filepath.Join(home, config.FileName)
	con.PrintResult(struct {
		Path   string `json:"path"`
		Config string `json:"config"`
	}{dir, configFile}, "written  %s", share.Escape(dir))
	con.PrintInfo("host     copy these files to a web host with https://")
	con.PrintInfo("setting  web_page = \"https://YOUR-HOST/\"  in %s", share.Escape(configFile))
	return nil
}

// writeLinkPage writes the web page into dir, which it creates. It returns an error if that would replace a file that
// is not part of an earlier version of the page, unless force is true. Visitors never get an incomplete file.
func writeLinkPage(dir string, force bool) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	fresh, err := os.MkdirTemp(dir, ".p2pshare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(fresh)
	if err := page.Write(fresh); err != nil {
		return err
	}
	files, err := os.ReadDir(fresh)
	if err != nil {
		return err
	}
	for _, f := range files {
		path := filepath.Join(dir, f.Name())
		if _, err := os.Lstat(path); err == nil && !force && !isLinkPage(filepath.Join(dir, "index.html")) {
			return fault.Errorf(fault.Refused, "%s is not a page of p2pshare", share.Escape(path)).WithHint("choose another folder, or replace the file with --force")
		}
	}
	for _, f := range files {
		if err := osfile.Rename(filepath.Join(fresh, f.Name()), filepath.Join(dir, f.Name())); err != nil {
			return err
		}
	}
	return nil
}

// isLinkPage reports whether a file is the web page, in any version.
func isLinkPage(path string) bool {
	f, err := osfile.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	begin := make([]byte, 4096)
	n, _ := f.Read(begin)
	return bytes.Contains(begin[:n], []byte("<title>p2pshare</title>"))
}
