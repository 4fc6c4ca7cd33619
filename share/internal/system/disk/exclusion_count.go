package disk

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
)

// ExclusionCount is the effect of one --exclude.
type ExclusionCount struct {
	Files   int64 // files that it leaves out, or that it keeps if it is an exception with '!'
	Matches bool  // it has an effect on some entry, which may be an empty or unreadable directory
}

// CountExcluded walks dir, and returns the effect of each element of exclusions, which is a result of ReadExclusion. A file counts for
// each element that matches it. isEmpty is true if dir has no entries or can't be read, so that nothing could match.
func CountExcluded(ctx context.Context, dir string, exclusions [][]string) (counts []ExclusionCount, isEmpty bool, err error) {
	c := exclusionCounter{counts: make([]ExclusionCount, len(exclusions))}
	var all []Pattern
	for _, texts := range exclusions {
		list, err := ReadPatterns(texts)
		if err != nil {
			return nil, false, err
		}
		c.each = append(c.each, list)
		all = append(all, list...)
	}
	c.all = newPatterns("", all, nil)
	root, err := os.OpenRoot(dir)
	if err != nil {
		return c.counts, true, nil // a file, or a folder that a sync will make
	}
	defer root.Close()
	entries, _ := ReadNames(root, ".")
	if isCaseInsensitiveDir(root, entries) {
		c.all = c.all.ignoringCase()
		c.foldCase = true
	}

	c.dir = spelling.Real(dir)
	leadingOut := c.traceLinks(ctx, all)
	for _, local := range append(leadingOut, ".") {
		c.countDir(ctx, local, false, nil)
	}
	return c.counts, len(entries) == 0, ctx.Err()
}

// exclusionCounter is the state of one CountExcluded.
type exclusionCounter struct {
	dir      string // real
	through  linkedRules
	foldCase bool
	all      *patterns
	each     [][]Pattern // by exclusion, like counts
	counts   []ExclusionCount
}

// traceLinks sets c.through. It returns the links by which patterns leave the directory.
func (c *exclusionCounter) traceLinks(ctx context.Context, all []Pattern) (leadingOut []string) {
	if !slices.ContainsFunc(all, Pattern.mayGoThroughLink) {
		return nil
	}

	links := linkTree{}
	filepath.WalkDir(c.dir, func(entry string, e fs.DirEntry, err error) error {
		if err == nil {
			links.addLinks(filepath.Dir(entry), []fs.DirEntry{e})
		}
		return ctx.Err()
	})

	c.through.root = comparablePath(c.dir)
	links.traceList(PatternList{Dir: c.dir, Patterns: all}, ignoresCase, func(target string, rule linkedRule) {
		c.through.add(target, rule)
		if !c.through.overlaps(target) {
			leadingOut = append(leadingOut, rule.link)
		}
	})
	return leadingOut
}

// countDir counts the files below dir. inherited lists the exclusions that have an effect on dir itself.
func (c *exclusionCounter) countDir(ctx context.Context, dir string, isDirExcluded bool, inherited []int) {
	entries, _ := os.ReadDir(filepath.Join(c.dir, filepath.FromSlash(dir))) // what can't be read is not shared
	for _, entry := range entries {
		if ctx.Err() != nil {
			return
		}
		local := path.Join(dir, entry.Name())
		seen := names.Normalize(local)
		isDir := c.leadsToDir(local, entry)
		isExcluded := isDirExcluded || c.all.excludesPath(seen, isDir) || c.through.excludes(local, isDir)
		effective := slices.Clip(inherited)
		if isExcluded && !isDirExcluded {
			effective = nil // the exceptions for its parents do not keep it
		}
		for i, list := range c.each {
			hasEffectBehind := func(rule linkedRule, rest string) bool {
				return c.hasEffect(list, rule.link+"/"+rest, isDir, isExcluded)
			}
			if !slices.Contains(effective, i) && (c.hasEffect(list, seen, isDir, isExcluded) || c.through.hasRuleAbove(local, hasEffectBehind)) {
				effective = append(effective, i)
				c.counts[i].Matches = true
			}
		}
		if entry.IsDir() {
			c.countDir(ctx, local, isExcluded, effective)
			continue
		}
		for _, i := range effective {
			c.counts[i].Files++
		}
	}
}

func (c *exclusionCounter) leadsToDir(local string, entry fs.DirEntry) bool {
	if entry.Type()&fs.ModeSymlink == 0 {
		return entry.IsDir()
	}
	info, err := Stat(filepath.Join(c.dir, filepath.FromSlash(local)))
	return err == nil && info.IsDir()
}

// hasEffect reports whether one of the patterns matches an entry, and asks for what happens to it.
func (c *exclusionCounter) hasEffect(list []Pattern, local string, isDir, isExcluded bool) bool {
	return slices.ContainsFunc(list, func(p Pattern) bool {
		text := local
		if p.deep {
			text = path.Base(local)
		}
		return p.keep != isExcluded && p.matchesText(text, isDir, c.foldCase)
	})
}
