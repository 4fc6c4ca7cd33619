package household

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// pathVerbs are the commands whose operands are local paths.
var pathVerbs = []string{"add", "rm", "send", "serve-link", "pin"}

// A speller writes each path of a command at random by its real name or through a symbolic link. The links are outside the
// people's folders, and have the base names of their targets.
type speller struct {
	random *rand.Rand // not that of the world, so that a seed makes the same choices with and without links
	dir    string
	links  map[string]string // by their targets; both are absolute
	must   func(error)
}

// useLinks makes people mix the spellings of their paths. Call it before the first device is added.
func (w *world) useLinks(seed uint64) {
	w.speller = &speller{
		random: rand.New(rand.NewPCG(seed, 2)),
		dir:    filepath.Join(w.dir, "links"),
		links:  map[string]string{},
		must:   w.must,
	}
}

// spellCommand chooses the spellings of a command's paths and of its working directory.
func (s *speller) spellCommand(c *command) {
	home := c.device.dir
	workDir := home
	if s.random.IntN(4) == 0 {
		workDir = s.linkTo(home)
		c.linkedDir = workDir
	}
	s.must(os.Setenv("PWD", workDir)) // as a shell does; os.Getwd returns it

	for i, arg := range c.args {
		if c.hasPathAt(i) && s.random.IntN(2) == 0 {
			isNewName := c.args[i-1] == "-o" && !strings.HasSuffix(arg, "/")
			c.spelled[i] = s.spellPath(home, arg, isNewName)
		}
	}
}

// hasPathAt reports whether an argument is a local path.
func (c *command) hasPathAt(i int) bool {
	arg := c.args[i]
	switch {
	case i == 0 || isFlag(arg) || arg == c.verb():
		return false
	case slices.Contains(flagsWithValue, c.args[i-1]):
		return c.args[i-1] == "-o" || c.args[i-1] == "--exclude"
	case c.verb() == "rm": // a single word may be the name of a share
		return strings.Contains(arg, "/")
	}
	return slices.Contains(pathVerbs, c.verb())
}

// spellPath returns an absolute path with a link to home, to a folder on the way, or to the last part. The last part of a new
// name is never a link, because a download would replace the link itself.
func (s *speller) spellPath(home, name string, isNewName bool) string {
	if !filepath.IsAbs(name) {
		name = home + "/" + strings.TrimPrefix(name, "./")
	}
	deepest := filepath.Clean(name)
	if isNewName {
		deepest = filepath.Dir(deepest)
	}

	var targets []string
	for target := deepest; isWithin(target, home); target = filepath.Dir(target) {
		if _, err := os.Stat(target); err == nil {
			targets = append(targets, target)
		}
	}
	if len(targets) == 0 { // a hint has printed it with a link
		return name
	}

	target := targets[s.random.IntN(len(targets))]
	return s.linkTo(target) + strings.TrimPrefix(name, target)
}

// linkTo returns the link to a target, and creates it when it is first needed.
func (s *speller) linkTo(target string) string {
	if s.links[target] == "" {
		link := filepath.Join(s.dir, fmt.Sprint(len(s.links)), filepath.Base(target))
		s.must(os.MkdirAll(filepath.Dir(link), 0o755))
		s.must(os.Symlink(target, link))
		s.links[target] = link
	}
	return s.links[target]
}

// resolvePath returns the real name of a path, which need not exist.
func (s *speller) resolvePath(name string) string {
	for target, link := range s.links {
		if isWithin(name, link) {
			return target + strings.TrimPrefix(name, link)
		}
	}
	return name
}
