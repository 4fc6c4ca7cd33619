package disk

import "testing"

func TestIsTemporary(t *testing.T) {
	for name, want := range map[string]bool{
		"docs/~$report.docx": true, "~WRL0001.tmp": true, "~WRD0002.tmp": true, ".~lock.sums.ods#": true, "src/.main.go.swp": true,
		"._a.jpg": true, "lu4711x9k.tmp": true, "ppt3F2A.tmp": true, ".nfs000000000189806400000085": true, ".fuse_hidden0000001": true,
		".anim.swf": false, "lunch.tmp": false, ".nfsrc": false,
		"report.docx": false, "~notes": false, "WRL0001.tmp": false, "a.swp": false, "~$dir/a.txt": false,
	} {
		if got := IsTemporaryName(name); got != want {
			t.Errorf("%s is left out: %v, want %v", name, got, want)
		}
	}
}
