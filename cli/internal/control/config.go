package control

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// ConfigValue is one line of GET /config: a setting as the running peer uses it.
type ConfigValue struct {
	Key    string   `json:"key"`              // key in config.toml
	Values []string `json:"values,omitempty"` // the value, or several for a list; left out: the default. The API's token is not revealed
	// where the peer found the setting at its start: "flag --NAME", "environment NAME", "config.toml" or "default"
	From string `json:"from"`
	// true: a running command depends on the value, so a peer that replaces this one must have it, too
	Needed bool `json:"needed,omitempty"`
}

// listConfig answers GET /config. It adds to Config.Values what has changed since the start.
func (s *SettingsServer) listConfig(*http.Request) (all []*ConfigValue, _ error) {
	up, down := s.library.Limits()
	flag := map[bool]string{true: "true"}
	now := map[string]string{"max_up": strconv.FormatInt(up, 10), "max_down": strconv.FormatInt(down, 10),
		"folder": s.folder.Path(), "language": *s.language.Load(), "no_activity": flag[!s.library.RecordsActivity()], "no_notifications": flag[s.muted.Load()]}
	now["no_serve"] = flag[!s.library.SeedsDownloads()]
	if renamed := s.alias.Load(); renamed != nil {
		now["alias"] = *renamed
	}
	for _, v := range s.startValues {
		if text, changes := now[v.Key]; changes {
			v.Values = slices.DeleteFunc([]string{text}, func(text string) bool { return text == "" || text == "0" })
		}
		if v.Key == "ipfs" || (v.Key == "internet" && s.node.WantsMainline()) {
			s.updateIPFSValue(&v)
		}
		all = append(all, &v)
	}
	return all, nil
}

// updateIPFSValue sets the setting ipfs to true if it was switched on after the start. It does not count that the peer has
// joined the IPFS network only to send or download something, because the shares are then not announced there.
func (s *SettingsServer) updateIPFSValue(v *ConfigValue) {
	switch {
	case !s.temporary && s.library.SharesInIPFS() && v.From == "default":
		v.Values, v.From = []string{"true"}, "config.toml" // POST /ipfs and POST /settings have saved it there
	case !s.temporary && s.library.SharesInIPFS():
		v.Values = []string{"true"}
	case s.stays.countOpen(func(req *StayRequest) bool { return req.IPFS }) > 0 && v.From != "config.toml":
		v.Values = []string{"true"}
		v.From = "flag --ipfs"
		v.Needed = true
	}
}

// Config returns the settings of the peer, by their keys.
func (c *Client) Config(ctx context.Context) (map[string]ConfigValue, error) {
	all := map[string]ConfigValue{}
	for v, err := range api.List[ConfigValue](ctx, c.Client, pathConfig) {
		if err != nil {
			return nil, err
		}
		all[v.Key] = v
	}
	return all, nil
}
