package service

import (
	"os"
	"regexp"
	"strconv"
	"testing"
)

// programPages returns the resident memory of mapped files in kB.
func programPages(t *testing.T) int {
	t.Helper()
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`RssFile:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		t.Skip("this system does not tell it")
	}
	size, err := strconv.Atoi(string(found[1]))
	if err != nil {
		t.Fatal(err)
	}
	return size
}

func TestUnmapProgramReducesMemory(t *testing.T) {
	before := programPages(t)
	releaseProgramPages()
	if after := programPages(t); after >= before {
		t.Errorf("%d kB of the program are there, and were %d before", after, before)
	}
}
