package add

import "testing"

func TestIsTemporary(t *testing.T) {
	for name, want := range map[string]bool{
		"docs/~$report.docx": true, "~WRL0001.tmp": true, "~WRD0002.tmp": true, ".~lock.sums.ods#": true, "src/.main.go.swp": true,
		"report.docx": false, "~notes": false, "WRL0001.tmp": false, "a.swp": false, "~$dir/a.txt": false,
	} {
		if got := isEditorTempFile(name); got != want {
			t.Errorf("%s is left out: %v, want %v", name, got, want)
		}
	}
}
