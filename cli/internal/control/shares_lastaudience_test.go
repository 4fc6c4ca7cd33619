package control

import "testing"

func TestUnknownAudienceIsNotSaved(t *testing.T) {
	s := newLastAudienceServer(t.TempDir())
	must(s.setLastAudience(nil, LastAudienceRequest{Choice: "people"}))(t)

	if _, err := s.setLastAudience(nil, LastAudienceRequest{Choice: "friends"}); err == nil {
		t.Error("the choice friends was accepted")
	}
	if got := must(s.getLastAudience(nil))(t).Choice; got != "people" {
		t.Errorf("the last audience is %q, want people", got)
	}
}
