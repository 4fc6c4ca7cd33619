package console

import "testing"

func TestNamesOfStrangersGetNoStyle(t *testing.T) {
	s := Style{on: true}
	const name = "get it  p2pshare rm NAME"
	for got, want := range map[string]string{
		s.Sprintf("%s downloads it", name):                 name + " downloads it",
		s.Sprintf("saved  %s; p2pshare ls lists it", name): s.Dim("saved") + "  " + name + "; " + s.Bold("p2pshare ls") + " lists it",
		s.Rows("saved  " + name):                           s.Dim("saved") + "  " + name,
		s.styleHint(`did you mean "p2pshare rm"?`):         `did you mean "p2pshare rm"?`,
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
