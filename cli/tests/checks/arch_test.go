package checks

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/p2pshare/p2pshare"

// root is the root of the repository, from the directory in which these tests run.
const root = "../../.."

// osfile replaces some functions of package os; see TestFilesAreOpenedByOsfile.
const osfile = "node/kit/osfile"

// testHelpers lists packages that all tests may import.
var testHelpers = []string{"share/tests/synclab", "cli/internal/control/findingtest", "node/kit/testset", "node/nodetest", "node/internal/discovery/ipfstest", "share/tests/sharetest", "share/tests/peertest", "share/tests/librarytest", "cli/tests/e2e/lab",
	"cli/tests/household", "node/nodetest/wires"}

// exclusiveImports lists the packages or files that may import a large module. imported is the path of the
// module or the beginning of it.
var exclusiveImports = []struct{ imported, only string }{
	{"github.com/libp2p/go-libp2p-kad-dht", "node/internal/discovery/kademlia node/internal/discovery/ipfs"},
	{"github.com/hashicorp/raft", "coord/internal/state/raftlog coord/internal/state/raftnode"},
	{"github.com/hashicorp/raft-wal", "coord/internal/state/raftlog"},
	{"lukechampine.com/blake3", "share/content share/content/internal/wide"},
	{"github.com/gtank/ristretto255", "share/internal/send/cpace"},
	{"golang.org/x/image", "share/internal/system/thumbnail"},
	{"github.com/klauspost/compress", "share/internal/transfer/compression share/internal/system/packs"},
	{"github.com/godbus/dbus", "cli/internal/user/desktop/shell_bus.go cli/internal/user/desktop/tray_bus.go"},
	{"github.com/tc-hib/winres", "cli/release/windows.go"},
	{"filippo.io/age", "share/seal"},
	{"github.com/spf13/cobra", "cli cli/internal/user/console cli/internal/user/config cli/internal/user/service cli/internal/commands/help cli/internal/connect cli/internal/commands/grouping cli/internal/commands/sending cli/internal/commands/syncing cli/internal/commands/sharing cli/internal/commands/following cli/internal/commands/running"},
	{"github.com/BurntSushi/toml", "cli/internal/user/config/toml.go"},
	{"net/http", "cli/internal/control cli/internal/control/access cli/internal/control/doors cli/internal/control/localfiles cli/internal/control/syncfiles cli/internal/control/metrics cli/internal/control/api cli/internal/control/folder cli/internal/control/groups cli/internal/control/links cli/internal/control/offers cli/internal/control/jobs cli/internal/fault cli/internal/control/gateway share/internal/transfer/webfile node/internal/reach/portmap/upnp.go"},
}

// pure lists packages that only compute: they use no goroutines, clocks, files, sockets, locks or loggers.
var pure = []string{"share/content", "node/kit/enum", "node/kit/limit", "share/internal/system/bitfield", "share/internal/send/cpace", "share/internal/transfer/picker", "coord/internal/state/pinset"}

// impure lists packages that a pure package must not import, and impureCalls functions that it must not call.
// For example, it may use the types of package time, but not the clock.
var (
	impure = []string{"bufio", "context", "io/fs", "io/ioutil", "log", "math/rand", "crypto/rand", "net", "os",
		"path/filepath", "plugin", "runtime", "sync", "syscall", "testing", "unsafe",
		"github.com/libp2p", "golang.org/x/sync", "golang.org/x/sys", module + "/node"}
	impureCalls = map[string][]string{
		"time": {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
		"fmt":  {"Print", "Printf", "Println", "Scan", "Scanf", "Scanln"},
	}
)

// seeded lists the functions of math/rand/v2 that a pure package may use: their results depend only on the
// seed.
var seeded = []string{"Rand", "New", "NewPCG"}

// source is one parsed Go file of the module.
type source struct {
	path string // relative to the root, with slashes
	pkg  string // its directory
	test bool
	file *ast.File
}

func (s source) imports() []string {
	var paths []string
	for _, i := range s.file.Imports {
		p, _ := strconv.Unquote(i.Path.Value)
		paths = append(paths, p)
	}
	return paths
}

// parsed is the result of parseModule, which later tests reuse.
var parsed []source

// parseModule parses all Go files. It does not run go list, because the test cache does not notice which
// files a child process reads, and would repeat a pass after a forbidden import.
func parseModule(t *testing.T) []source {
	t.Helper()
	if len(parsed) > 0 {
		return parsed
	}
	var sources []source
	walkGo(t, func(name string, data []byte) {
		f, err := parser.ParseFile(token.NewFileSet(), name, data, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Errorf("%v", err)
			return
		}
		sources = append(sources, source{path: name, pkg: path.Dir(name), test: strings.HasSuffix(name, "_test.go"), file: f})
	})
	if len(sources) < 10 {
		t.Fatalf("found only %d Go files: the walk is broken", len(sources))
	}
	parsed = sources
	return sources
}

// walkGo calls fn for each Go file in the four top-level packages, except in testdata and in hidden directories.
func walkGo(t *testing.T, fn func(name string, data []byte)) {
	t.Helper()
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return err
		}
		top, _, _ := strings.Cut(filepath.ToSlash(rel), "/")
		isOurs := layerOf(top) >= 0 && !strings.HasPrefix(d.Name(), ".")
		if d.IsDir() {
			if rel != "." && (!isOurs || d.Name() == "testdata") {
				return fs.SkipDir
			}
			return nil
		}
		if filepath.Ext(p) != ".go" || !isOurs {
			return nil
		}
		data, err := os.ReadFile(p)
		if err == nil {
			fn(filepath.ToSlash(rel), data)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestLargeModulesAreImportedInOnePlace(t *testing.T) {
	for _, s := range parseModule(t) {
		if s.test || slices.Contains(testHelpers, s.pkg) {
			continue
		}
		for _, imported := range s.imports() {
			for _, e := range exclusiveImports {
				only := strings.Fields(e.only)
				if within(imported, e.imported) && !slices.Contains(only, s.path) && !slices.Contains(only, s.pkg) {
					t.Errorf("%s imports %s, which only %s may", s.path, imported, e.only)
				}
			}
		}
	}
}

func TestPurePackagesHaveNoSideEffects(t *testing.T) {
	for _, s := range parseModule(t) {
		if s.test || !slices.Contains(pure, s.pkg) {
			continue
		}
		for _, imported := range s.imports() {
			for _, denied := range impure {
				isPure := imported == "math/rand/v2" || slices.Contains(pure, strings.TrimPrefix(imported, module+"/"))
				if within(imported, denied) && !isPure {
					t.Errorf("%s imports %s: a pure package does not act", s.path, imported)
				}
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				t.Errorf("%s starts a goroutine: a pure package does not act", s.path)
			case *ast.SelectorExpr:
				pkg, ok := n.X.(*ast.Ident)
				if ok && (slices.Contains(impureCalls[pkg.Name], n.Sel.Name) || (pkg.Name == "rand" && !slices.Contains(seeded, n.Sel.Name))) {
					t.Errorf("%s uses %s.%s: a pure package does not act", s.path, pkg.Name, n.Sel.Name)
				}
			}
			return true
		})
	}
}

// opensItself lists the exceptions of TestFilesAreOpenedByOsfile.
var opensItself = []string{
	"cli/release",
	"share/internal/system/disk/identity_windows.go", // it asks for no access to a file's data, so it blocks no other program
}

// TestFilesAreOpenedByOsfile checks that no package opens or renames files by package os, or by os.Root.Rename. On
// Windows, these functions fail when another program or another part of this one has the file open.
func TestFilesAreOpenedByOsfile(t *testing.T) {
	otherSystem := regexp.MustCompile(`_(linux|unix|bsd|darwin)\.go$`)
	for _, s := range parseModule(t) {
		if s.test || s.pkg == osfile || slices.Contains(testHelpers, s.pkg) || otherSystem.MatchString(s.path) ||
			slices.ContainsFunc(opensItself, func(p string) bool { return within(s.path, p) }) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			pkg, _ := sel.X.(*ast.Ident)
			inOS := pkg != nil && pkg.Name == "os" && slices.Contains([]string{"Open", "OpenFile", "Create", "CreateTemp"}, sel.Sel.Name)
			if inOS || (sel.Sel.Name == "Rename" && (pkg == nil || (pkg.Name != path.Base(osfile) && pkg.Name != "disk" && pkg.Name != "fsnotify"))) {
				t.Errorf("%s uses %s: use package osfile", s.path, sel.Sel.Name)
			}
			return true
		})
	}
}

// initException is a file that reverts the init function of another module. Only another init function runs
// early enough.
const initException = "coord/internal/state/raftlog/stop.go"

func TestNoInitAndNoExit(t *testing.T) {
	for _, s := range parseModule(t) {
		if s.test {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv == nil && n.Name.Name == "init" && s.path != initException {
					t.Errorf("%s has an init function", s.path)
				}
			case *ast.SelectorExpr:
				pkg, ok := n.X.(*ast.Ident)
				if ok && pkg.Name == "os" && n.Sel.Name == "Exit" && s.file.Name.Name != "main" {
					t.Errorf("%s uses os.Exit: return an error", s.path)
				}
			}
			return true
		})
	}
}

// within reports whether an import path is prefix or lies below it.
func within(imported, prefix string) bool {
	return imported == prefix || strings.HasPrefix(imported, prefix+"/")
}

// changeFolders lists the packages that change synced or followed folders.
var changeFolders = []string{"share/internal/synced", "share/internal/follow", "share/internal/store/placing", "share/internal/system/gitdir"}

// TestFoldersAreChangedThroughTheGate checks that the simulation of sync sees each change in a synced or followed folder.
func TestFoldersAreChangedThroughTheGate(t *testing.T) {
	bypasses := regexp.MustCompile(`^osfile\.RenameIn$|[rR]oot\.(Remove|Mkdir|Chmod|Chtimes|Link|WriteFile)`)
	for _, s := range parseModule(t) {
		if s.test || !slices.ContainsFunc(changeFolders, func(dir string) bool { return within(s.pkg, dir) }) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			if sel, ok := n.(*ast.SelectorExpr); ok && bypasses.MatchString(types.ExprString(sel)) {
				t.Errorf("%s uses %s: use disk/gate.go", s.path, types.ExprString(sel))
			}
		}
	}
}
