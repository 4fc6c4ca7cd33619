package sealed

import (
	"context"
	"regexp"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share"
)

// A version that must outlast its name is pinned under a second name, which is the first one with a suffix. Readers see
// sealed-….before-loss as Photos.before-loss. The suffix says openly that it is not the current version. Every writer can choose
// it, so no other suffixes count.
var secondNameSuffix = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\.(?:kept-(?:[a-z0-9]+-)?[0-9a-f]{6}|path-[0-9a-f]{6}|before-loss(?:-[23])?)$`)
})

// cutSuffix splits a second name. The suffix of any other name is empty.
func cutSuffix(name share.Name) (main, suffix share.Name) {
	suffix = share.Name(secondNameSuffix().FindString(string(name)))
	return name[:len(name)-len(suffix)], suffix
}

func isSecondName(p share.Indexed) bool { return HasSuffix(p.Name) }

// HasSuffix reports whether name has the form of a second name.
func HasSuffix(name share.Name) bool {
	_, suffix := cutSuffix(name)
	return suffix != ""
}

// PlainName returns what readers call the sealed directory pin, which has a file or directory with this name.
func PlainName(pin, name share.Name) share.Name {
	_, suffix := cutSuffix(pin)
	if suffix == "" {
		return name
	}
	plain, err := share.ParseName(string(name + suffix))
	if err != nil { // it is too long
		return pin
	}
	return plain
}

// preferMainNames keeps a second name from hiding a content that the owner has really called Photos.before-loss.
func preferMainNames(pins []share.Indexed) []share.Indexed {
	if main := slices.DeleteFunc(slices.Clone(pins), isSecondName); len(main) > 0 {
		return main
	}
	return pins
}

// openSecondName finds a second name as the members see it. It returns nothing if this peer can't open that version.
func (x *Index) openSecondName(ctx context.Context, pins []share.Indexed, name share.Name) []share.Indexed {
	named := slices.DeleteFunc(slices.Clone(pins), func(p share.Indexed) bool { return p.Name != name || !isSecondName(p) })
	found, _ := x.openMatchingPins(ctx, named, matchAny) // after an error, it is an ordinary pin
	return found
}
