package service

import "testing"

func TestServiceIsRecognizedByItsControlGroup(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/p2pshare.service\n":                                           "sudo p2pshare service uninstall --system",
		"0::/user.slice/user-1000.slice/user@1000.service/app.slice/p2pshare.service\n": "p2pshare service uninstall",
		"0::/user.slice/user-1000.slice/session-2.scope\n":                              "",
	} {
		if got := chooseUninstallCommand(groups); got != want {
			t.Errorf("chooseUninstallCommand(%q) = %q, want %q", groups, got, want)
		}
	}
}
