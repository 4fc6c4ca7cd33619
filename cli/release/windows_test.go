package main

import (
	"bytes"
	"debug/pe"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestLauncherHasResourcesAndNoConsole(t *testing.T) {
	testset.Long(t, "builds a small program for Windows")
	r := &release{version: "1.2.3"}
	launcher, err := r.buildLauncher("../..", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	if again, err := r.buildLauncher("../..", "amd64"); err != nil || !bytes.Equal(again.data, launcher.data) {
		t.Errorf("a second build differs: %v", err)
	}
	exe, err := pe.NewFile(bytes.NewReader(launcher.data))
	if err != nil || exe.Section(".rsrc") == nil {
		t.Fatalf("no resources: %v", err)
	}
	if exe.OptionalHeader.(*pe.OptionalHeader64).Subsystem != pe.IMAGE_SUBSYSTEM_WINDOWS_GUI {
		t.Error("it opens a console")
	}
	resources, err := exe.Section(".rsrc").Data()
	for _, want := range []string{"\x89PNG", "1\x00.\x002\x00.\x003\x00", ">detached</consoleAllocationPolicy>"} {
		if !bytes.Contains(resources, []byte(want)) {
			t.Errorf("the resources lack %q: %v", want, err)
		}
	}
}
