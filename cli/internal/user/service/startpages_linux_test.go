package service

import (
	"os"
	"regexp"
	"strconv"
	"testing"
)

// programPages returns the resident memory of mapped files in kB. Files on a tmpfs count as shared memory.
func programPages(t *testing.T) int {
	t.Helper()
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`RssFile:\s+(\d+) kB\s+RssShmem:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		t.Skip("this system does not tell it")
	}

	total := 0
	for _, number := range found[1:] {
		size, err := strconv.Atoi(string(number))
		if err != nil {
			t.Fatal(err)
		}
		total += size
	}
	return total
}

func TestUnmapProgramReducesMemory(t *testing.T) {
	before := programPages(t)
	releaseProgramPages()
	if after := programPages(t); after >= before {
		t.Errorf("%d kB of the program are there, and were %d before", after, before)
	}
}
