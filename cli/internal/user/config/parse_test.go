package config

import (
	"errors"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestSettingsAreParsed(t *testing.T) {
	full := "/ip4/127.0.0.1/tcp/1/p2p/" + testID
	s, err := readSettingsWith(t, "no_lan = true\ntimeout = \"90s\"", nil,
		"--bootstrap", full, "--bootstrap", "/dnsaddr/example.org", "--peer", full, "--peer", "127.0.0.1:2", "--no-dht")
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Bootstrap) != 2 || len(s.Peers) != 2 || s.Peers[0].ID.String() != testID || s.Peers[1].ID != "" || !s.NoLAN || !s.NoDHT || s.Timeout != 90*time.Second {
		t.Errorf("settings = %+v", s)
	}
}

func TestInvalidSettingsAreUsageErrors(t *testing.T) {
	tests := []struct{ file, flag, value string }{
		{"", "--bootstrap", "nonsense"},
		{"", "--bootstrap", "/ip4/127.0.0.1/tcp/1"},
		{"", "--bootstrap", "127.0.0.1:0"},
		{"", "--listen", "/ip4/127.0.0.1/udp/1/quic-v1/webtransport"},
		{"", "--listen", "nonsense"},
		{"", "--announce", "/ip4/0.0.0.0/tcp/4001"},
		{"", "--announce", "/ip4/192.0.2.7/udp/0/quic-v1"},
		{"", "--listen", "/ip4/127.0.0.1"},
		{"", "--listen", "/ip4/127.0.0.1/tcp/1/p2p/" + testID},
		{"", "--peer", "nonsense"},
		{"", "--peer", "127.0.0.1:0"},
		{"", "--peer", "/ip4/127.0.0.1/tcp/1"},
		{"", "--timeout", "-1s"},
		{"", "--timeout", "soon"},
		{`lisen = []`, "", ""},
		{`listen = "x"`, "", ""},
		{`listen = [1]`, "", ""},
		{`no_dht = "yes"`, "", ""},
		{`no_dht = `, "", ""},
		{`[table]`, "", ""},
	}
	for _, tt := range tests {
		var args []string
		if tt.flag != "" {
			args = []string{tt.flag, tt.value}
		}
		_, err := readSettingsWith(t, tt.file, nil, args...)
		var e *fault.Error
		if !errors.As(err, &e) || e.Code != fault.Usage || e.Hint == "" {
			t.Errorf("file %q, %v: error = %v, want one of code 2 with a hint", tt.file, args, err)
		}
	}
}
