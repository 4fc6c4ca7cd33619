package grouping

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

func backupCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the state of a group in a file",
		Long: `The backup contains everything that the group has agreed on, with a checksum and
this device's signature. Without a quorum it contains what this member knows.
There is no secret in it, but it shows all names.`,
		Args: console.ExpectArgs("a FILE", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req.File, err = console.AbsolutePath(args[0])
			if err != nil {
				return err
			}
			return runGroupOp(con, cmd, "backup", req)
		},
	}
	addGroupFlag(cmd, &req.Group)
	cmd.Flags().BoolVar(&req.Force, "force", false, "replace FILE")
	return cmd
}

func verifyCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "verify FILE",
		Short: "Check a backup, and show what it contains",
		Args:  console.ExpectArgs("a FILE", 1, 1),
		RunE: func(_ *cobra.Command, args []string) error {
			in, err := osfile.Open(args[0])
			if err != nil {
				return err
			}
			defer in.Close()
			b, err := coord.VerifyBackup(in)
			if err != nil {
				return err
			}
			printGroupDone(con, &groups.GroupDone{Did: "verified", Group: b.Name, ID: b.Group.String(), Backup: groups.NewGroupBackup(args[0], b)})
			return nil
		},
	}
}

func restoreCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	var keyFile string
	var sealed sealedRestoreFlags
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Continue a group from a backup, on this device",
		Long: `The group continues in a new epoch, with this device as the only voter. Its earlier
members are refused when they return, and can be invited again. This device must have
been an admin's at the time of the backup, or have the recovery key that group
create printed: --key FILE, or - for standard input.

The command first looks for the earlier members. It refuses to restore a group that
still works, because that would end it. To test a backup, use p2pshare group verify.

With --sealed, it downloads the files of pin --sealed instead, on any device. --key
then names the file of pin --recovery-file, or - to type the 12 words; in that case
FILE is the group's link. The group does not change. One member with copies is enough.`,
		Example: "  p2pshare group restore office.backup --key office.key\n  p2pshare group restore --sealed --key recovery.txt -o restored\n  p2pshare group restore --sealed --check --key recovery.txt",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if sealed.on {
				sealed.force = req.Force
				return restoreSealed(con, cmd, sealed, keyFile, args)
			}
			if err := console.ExpectArgs("a FILE", 1, 1)(cmd, args); err != nil {
				return err
			}
			if sealed.check || sealed.dir != "" {
				return console.UsageError(cmd, "--check and -o need --sealed")
			}
			if cmd.Flags().Changed("at") {
				return console.UsageError(cmd, "--at needs --sealed")
			}
			req.Key, err = readRecoveryKey(con, keyFile)
			if err != nil {
				return err
			}
			req.File, err = console.AbsolutePath(args[0])
			if err != nil {
				return err
			}
			return runGroupOp(con, cmd, "restore", req)
		},
	}
	cmd.Flags().BoolVar(&req.Force, "force", false, "restore even if the group still works: it ends, and its changes since the backup are lost; with --sealed: replace different files")
	cmd.Flags().StringVar(&req.Group, "as", "", "local `NAME` of the group, instead of its own")
	cmd.Flags().StringVar(&keyFile, "key", "", "read the recovery key from `FILE`; - is standard input")
	sealed.addFlagsTo(cmd)
	config.AddNetworkFlags(cmd)
	return cmd
}

func backupLine(did string, b *groups.GroupBackup) string {
	signer := "a member"
	if b.Admin {
		signer = "an admin"
	}
	stale := ""
	if b.Stale {
		stale = "; the group had no quorum, there may have been more"
	}
	return fmt.Sprintf("%-9s  %s  epoch %d, log index %d: %s, %s, %s; of %s, signed by %s, %s%s",
		did, share.Escape(b.Name), b.Epoch, b.Index,
		human.Plural(b.Names, "name"), human.Plural(b.Pins, "pin"), human.Plural(b.Members, "member"),
		human.LocalTime(b.At), share.Escape(string(b.By)), signer, stale)
}
