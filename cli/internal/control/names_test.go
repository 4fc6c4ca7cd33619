package control

import "testing"

func TestBlockRingsTheBellAndKeepsItsLabel(t *testing.T) {
	cfg := openOffline(t)
	s := newContactServer(cfg, func() string { return "ann-pc" })
	eve := openOffline(t).Node.ID()
	rung := s.blocks.Next()

	must(s.changeTrustBook("block", NamesRequest{What: eve.String(), Label: "eve-pc"}))(t)
	select {
	case <-rung:
	default:
		t.Error("the bell has not rung")
	}
	if entries := must(s.listTrustEntries(nil))(t); len(entries) != 1 || entries[0].Label != "eve-pc" {
		t.Errorf("the entries are %+v, want one with the label eve-pc", entries)
	}

	must(s.changeTrustBook("unblock", NamesRequest{What: eve.String()}))(t)
	if labels := s.readBlockLabels(); isBlocked(cfg.Library, eve) || len(labels) > 0 {
		t.Errorf("the block or its label is left: %v", labels)
	}
}
