package human

import (
	"strings"

	"github.com/p2pshare/p2pshare/share"
)

// Name returns a name for display. A directory ends with a slash.
func Name[S ~string](name S, kind share.Kind) string {
	if kind == share.KindDir {
		return share.Escape(string(name)) + "/"
	}
	return share.Escape(string(name))
}

const noteColumnsMax = 60

// NoteSuffix formats a publisher's note for the end of a line.
func NoteSuffix(note string) string {
	note = strings.TrimSpace(note)
	if note == "" {
		return ""
	}
	return `: "` + Clip(share.Escape(note), noteColumnsMax) + `"`
}

// NameWarnings warns about the names in a list that may imitate other names. The zero value is an empty list.
type NameWarnings struct{ listed share.Lookalikes }

// Add adds a name to the list, and returns the warning for the end of its line, or "".
func (m *NameWarnings) Add(name string) string {
	m.listed.Add(name)
	warning := MixedScriptsWarning(name)
	if like := m.listed.Like(name); like != "" {
		warning += "  (warning: " + LookalikeWarning(like) + ")"
	}
	return warning
}

// LookalikeWarning returns a warning that a name looks like another one. The warning includes the scripts of the
// other name, because the two names may look identical.
func LookalikeWarning(other string) string {
	s := "looks like " + Clip(share.Escape(other), candidateNameMax)
	if scripts := share.Scripts(other); len(scripts) > 0 {
		s += " in " + strings.Join(scripts, ", ") + " letters"
	}
	return s
}

// MixedScriptsWarning returns a warning if name mixes scripts, because such a name may imitate another one.
func MixedScriptsWarning(name string) string {
	scripts := share.MixedScripts(name)
	if scripts == nil {
		return ""
	}
	return "  (warning: mixes " + strings.Join(scripts, ", ") + " letters)"
}
