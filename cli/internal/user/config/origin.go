package config

import (
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
)

// origin is where a value comes from.
type origin struct {
	override control.LockedBy // a flag or the environment; empty for all other origins
	name     string           // the name of the flag or the variable, or the whole text of another origin
}

var (
	fromDefault  = origin{name: "default"}
	fromFile     = origin{name: FileName}
	fromNewValue = origin{name: "the new value"} // the argument of config set
)

func fromFlag(name string) origin { return origin{control.LockedByFlag, "--" + name} }

func fromVariable(name string) origin { return origin{control.LockedByEnvironment, name} }

// String returns the form of control.ConfigValue.From, such as "flag --listen" or "config.toml".
func (o origin) String() string {
	if o.override == "" {
		return o.name
	}
	return string(o.override) + " " + o.name
}

// parseOrigin decodes control.ConfigValue.From.
func parseOrigin(text string) origin {
	if override, name, isExplicit := strings.Cut(text, " "); isExplicit {
		return origin{control.LockedBy(override), name}
	}
	return origin{name: text}
}
