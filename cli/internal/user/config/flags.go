package config

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// AddNetworkFlags adds the flags for running a peer to cmd.
func AddNetworkFlags(cmd *cobra.Command) {
	addSettingFlagsExcept(cmd, slices.Concat(DaemonKeys, RelayKeys))
}

// AddDaemonFlags adds the flags for running a daemon to cmd, without the flags for a relay.
func AddDaemonFlags(cmd *cobra.Command) { addSettingFlagsExcept(cmd, RelayKeys) }

// AddDaemonAndRelayFlags adds the flags for running a daemon and a relay to cmd.
func AddDaemonAndRelayFlags(cmd *cobra.Command) { addSettingFlagsExcept(cmd, nil) }

func addSettingFlagsExcept(cmd *cobra.Command, without []string) {
	for _, s := range settingTable {
		switch {
		case s.usage == "" || slices.Contains(without, s.key):
		case s.kind == listSetting:
			console.AddListFlag(cmd, new([]string), s.flagName(), s.usage)
		case s.kind == boolSetting:
			cmd.Flags().Bool(s.flagName(), false, s.usage)
		default:
			cmd.Flags().String(s.flagName(), "", s.usage)
		}
	}
}

// AddHiddenBoolFlags adds the flags of the boolean settings to root, as hidden flags. Otherwise cobra would treat "daemon"
// in "p2pshare --ipfs daemon" as the value of --ipfs, not as the command.
func AddHiddenBoolFlags(root *cobra.Command) {
	for _, s := range settingTable {
		if s.kind == boolSetting && s.usage != "" {
			root.Flags().Bool(s.flagName(), false, s.usage)
			root.Flags().Lookup(s.flagName()).Hidden = true
		}
	}
}

// commandOnly is the annotation of KeepFlagToCommand.
const commandOnly = "p2pshare_command_only"

// KeepFlagToCommand marks a flag that has the name of a setting, but applies only to the request of cmd. Otherwise a peer that cmd
// starts would apply it to other commands.
func KeepFlagToCommand(cmd *cobra.Command, name string) {
	cmd.Flags().SetAnnotation(name, commandOnly, []string{"true"})
}

// AddPartialOKFlag adds the flag of the setting partial_ok.
func AddPartialOKFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("partial-ok", false, "exit with 0 instead of 12 if only some files failed")
}

// AddObsoleteSyncFlag adds the flag --sync, which scripts for release 0.7.0 may pass.
func AddObsoleteSyncFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("sync", false, "no effect: downloads are always written to the disk")
	cmd.Flags().MarkHidden("sync")
}
