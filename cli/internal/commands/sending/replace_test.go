package sending

import "testing"

func TestIsNumberedCopy(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"plan (2).txt", "plan.txt"}: true, {"a (1) (12).tar.gz", "a (1).tar.gz"}: true, {"README (2)", "README"}: true,
		{"plan.txt", "plan.txt"}: false, {"plan (2).txt", "plan (2).txt"}: false, {"_profile (2)", ".profile"}: false, {"plan (2).txt", ""}: false,
	} {
		if got := isNumberedCopy(pair[0], pair[1]); got != want {
			t.Errorf("isNumberedCopy(%q, %q) = %t, want %t", pair[0], pair[1], got, want)
		}
	}
}
