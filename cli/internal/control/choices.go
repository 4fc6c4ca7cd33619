package control

import (
	"encoding/json"
	"hash/fnv"
	"strconv"
)

// ChoicesChanged is the event "choices". It reports that the settings, contacts or blocks may have changed. GET /settings
// and GET /names return the new ones.
type ChoicesChanged struct {
	Digest string `json:"digest"` // text that differs after each change
}

func (s *SettingsServer) digestChoices() any {
	trust, _ := s.library.Trust() // GET /names reports an error
	up, down := s.library.Limits()

	digest := fnv.New64a()
	json.NewEncoder(digest).Encode([]any{trust, up, down, s.saves.Load()})
	return &ChoicesChanged{strconv.FormatUint(digest.Sum64(), 16)}
}
