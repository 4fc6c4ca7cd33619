package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// licenceName matches the names of licence files, and noticeName the names of files that must accompany a
// licence.
var (
	licenceName = regexp.MustCompile(`(?i)^((un)?licen[cs]es?|copying|copyright)([-._].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents)([-._].*)?$`)
)

// goPackage is a package in the output of go list.
type goPackage struct {
	Dir, ImportPath string
	Standard        bool
	Module          *struct {
		Path, Version, Dir string
		Main               bool
	}
}

// collectLicences returns the licences and notices of all code that is linked into the program for one system. It
// returns an error if a licence is missing.
func collectLicences(source, system, arch string) ([]byte, error) {
	parts, err := listLinkedModules(source, system, arch)
	if err != nil {
		return nil, err
	}
	under := map[string][]string{} // licence text -> names of the parts that have this text
	var texts []string
	for _, p := range parts {
		text, err := p.licenceTexts()
		if err != nil {
			return nil, err
		}
		if under[text] == nil {
			texts = append(texts, text)
		}
		under[text] = append(under[text], p.name)
	}
	var b strings.Builder
	b.WriteString(`p2pshare is linked with the following modules, each under the licence below its name. The
name of a module is also the address of its source, which "go mod download MODULE@VERSION"
downloads.
`)
	for _, text := range texts {
		fmt.Fprintf(&b, "\n%s\n%s\n%s\n\n%s", strings.Repeat("=", 80), strings.Join(under[text], "\n"), strings.Repeat("=", 80), text)
	}
	return []byte(b.String()), nil
}

// part is a module, or Go's standard library.
type part struct {
	name string   // including the version
	root string   // directory of the part
	dirs []string // root and the directories of linked packages
}

// listLinkedModules returns the modules that are linked into the program for one system, sorted by name, without
// the program's own module.
func listLinkedModules(source, system, arch string) ([]*part, error) {
	env, err := commandOutput(source, "go", "env", "GOROOT", "GOVERSION")
	if err != nil {
		return nil, err
	}
	goRoot, version, _ := strings.Cut(env, "\n")
	c := exec.Command("go", "list", "-mod=readonly", "-deps", "-json=Dir,ImportPath,Standard,Module", "./cli/p2pshare")
	c.Env = buildEnv(system, arch)
	c.Dir = source
	var problem bytes.Buffer
	c.Stderr = &problem
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, problem.Bytes())
	}
	found := map[string]*part{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var l goPackage
		if err := d.Decode(&l); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		name := "Go's standard library " + version
		root := goRoot
		switch {
		case l.Standard:
		case l.Module == nil:
			return nil, fmt.Errorf("package %s is of no module", l.ImportPath)
		case l.Module.Main:
			continue
		default:
			name = strings.TrimSpace(l.Module.Path + " " + l.Module.Version)
			root = l.Module.Dir
		}
		if found[name] == nil {
			found[name] = &part{name: name, root: root, dirs: []string{root}}
		}
		found[name].addDirAndParents(l.Dir)
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *part) int { return strings.Compare(a.name, b.name) }), nil
}

func (p *part) addDirAndParents(dir string) {
	for ; len(dir) > len(p.root) && !slices.Contains(p.dirs, dir); dir = filepath.Dir(dir) {
		p.dirs = append(p.dirs, dir)
	}
}

func (p part) licenceTexts() (string, error) {
	var b strings.Builder
	licensed := false
	for _, dir := range slices.Sorted(slices.Values(p.dirs)) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return "", err
		}
		for _, e := range entries {
			licence := licenceName.MatchString(e.Name())
			if !e.Type().IsRegular() || (!licence && !noticeName.MatchString(e.Name())) || filepath.Ext(e.Name()) == ".go" {
				continue
			}
			licensed = licensed || (licence && dir == p.root)
			data, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return "", err
			}
			if rel, err := filepath.Rel(p.root, dir); err == nil && rel != "." {
				fmt.Fprintf(&b, "[%s]\n\n", filepath.ToSlash(rel))
			}
			text := strings.ReplaceAll(string(data), "\r\n", "\n")
			fmt.Fprintf(&b, "%s\n\n", strings.Trim(text, "\n"))
		}
	}
	if !licensed {
		return "", fmt.Errorf("%s has no licence text in %s: it can't be given to others", p.name, p.root)
	}
	return b.String(), nil
}
