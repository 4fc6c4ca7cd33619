package limit

import "testing"

func TestCounterLimitsEachKeyAndForgetsIt(t *testing.T) {
	var c Counter[string]
	first, second, third := c.Enter("ann", 2), c.Enter("ann", 2), c.Enter("ann", 2)
	if !first || !second || third || !c.Enter("bob", 2) || c.Enter("eve", 0) {
		t.Fatalf("the counts are %v, want 2 for ann and 1 for bob", c)
	}
	if c.Leave("ann") || !c.Leave("ann") || !c.Leave("bob") || len(c) > 0 {
		t.Errorf("after all have left, the counts are %v", c)
	}
}
