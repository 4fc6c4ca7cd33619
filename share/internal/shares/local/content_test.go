package local

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestUndamaged(t *testing.T) {
	const size = 10 * content.GroupSize
	for _, test := range []struct {
		damaged []int64
		first   int64
		n       int
		want    string
	}{
		{nil, 0, 5, "[[0 10]] 0"},
		{[]int64{0}, 0, 5, "[[1 9]] 0"},
		{[]int64{9}, 0, 5, "[[0 9]] 0"},
		{[]int64{3, 4, 7}, 0, 5, "[[0 3] [5 2] [8 2]] 0"},
		{[]int64{3, 4, 7}, 0, 2, "[[0 3] [5 2]] 8"},
		{[]int64{3, 4, 7}, 8, 2, "[[8 2]] 0"},
		{[]int64{3, 4, 7}, 4, 1, "[[5 2]] 8"},
	} {
		runs, more := undamagedRuns(size, test.damaged, test.first, test.n)
		if got := fmt.Sprint(runs, more); got != test.want {
			t.Errorf("undamagedRuns(%v, %d, %d) = %s, want %s", test.damaged, test.first, test.n, got, test.want)
		}
	}
}
