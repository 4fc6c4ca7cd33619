package limit

import "testing"

func TestCounterLimitsEachKeyAndForgetsIt(t *testing.T) {
	var c Counter[string]
	first := c.Enter("ann", 2)
	second := c.Enter("ann", 2)
	third := c.Enter("ann", 2)
	if !first || !second || third || !c.Enter("bob", 2) || c.Enter("eve", 0) {
		t.Fatalf("the counts are %v, want 2 for ann and 1 for bob", c)
	}
	if c.Leave("ann") || !c.Leave("ann") || !c.Leave("bob") || len(c) > 0 {
		t.Errorf("after all have left, the counts are %v", c)
	}
}

func TestMakeRoomRemovesOnlyWhatIsNeeded(t *testing.T) {
	for most, want := range map[int]int{4: 3, 3: 2, 1: 0} {
		m := map[int]bool{1: true, 2: true, 3: true}
		MakeRoom(m, most)
		if len(m) != want {
			t.Errorf("MakeRoom(3 entries, %d) leaves %d, want %d", most, len(m), want)
		}
	}
}
