package checks

import (
	"go/ast"
	"go/parser"
	"go/token"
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

// arrows lists the allowed imports of each package, ordered by layer. A package may only import packages that
// are listed above it. Add a row for each new package.
const arrows = `
node/errno             <-
node/osfile            <-
node/limit             <-
node/pace              <- node/limit
node/patience          <-
node/retry             <-
node/testset           <- node/patience
node/internal/lifecycle <-
node/internal/netaddr  <-
node/internal/lan      <- node/internal/lifecycle node/internal/netaddr
node/internal/portmap  <-
node/internal/relay    <- node/limit node/pace node/internal/lifecycle node/internal/netaddr
node/internal/home     <-
node/internal/envelope <-
node/internal/serving  <-
node/internal/proxy    <- node/internal/netaddr
node/internal/membership <- node/internal/lifecycle node/internal/netaddr node/internal/serving node/patience
node/internal/neighbors <- node/internal/membership node/internal/lan node/internal/envelope node/internal/lifecycle node/internal/netaddr
node/internal/webrtc   <- node/internal/lifecycle node/internal/netaddr
node/internal/transports <- node/internal/proxy node/internal/lifecycle node/internal/netaddr node/internal/serving
node/internal/kademlia <- node/internal/lifecycle node/internal/netaddr node/patience node/errno
node/internal/ipfstest <-
node/internal/ipfs     <- node/internal/home node/internal/kademlia node/internal/lifecycle node/internal/netaddr
node/internal/punch    <- node/internal/lifecycle node/internal/netaddr node/internal/serving node/internal/transports node/internal/webrtc node/patience
node/internal/liveness <- node/internal/proxy node/errno node/patience node/internal/kademlia node/internal/lifecycle node/internal/netaddr node/internal/transports
node                   <- node/internal/membership node/internal/proxy node/internal/lan node/internal/portmap node/internal/relay node/internal/home node/internal/envelope node/internal/lifecycle node/internal/netaddr node/internal/neighbors node/internal/serving node/internal/transports node/internal/webrtc node/internal/kademlia node/internal/ipfs node/internal/punch node/internal/liveness node/patience node/errno
node/nodetest          <- node node/internal/ipfstest

share/content/internal/wide <-
share/content          <- share/content/internal/wide
share/internal/sharetest <- share/content
share/internal/bitfield <-
share/internal/cpace   <-
share/internal/thumbnail <- node
share/names            <- share/content
share/seal             <- share/names share/content node
share/internal/compression <- share/seal share/content
share/report           <- share/seal share/names share/content node
share/internal/disk    <- share/internal/bitfield share/names share/report share/content node node/patience
share/internal/wire    <- share/internal/compression share/names share/report share/content node
share/internal/trust   <- share/report share/names share/content node
share/internal/manifest <- share/internal/wire share/report share/names share/content node
share/internal/catalog <- share/internal/bitfield share/names share/report share/internal/disk share/content node
share/internal/watch   <- share/internal/catalog share/internal/disk share/names share/report share/content node
share/internal/peertest <- share/internal/sharetest share/internal/manifest share/internal/bitfield share/internal/wire share/internal/disk share/report share/names share/content node
share/internal/fetch/picker <- share/internal/bitfield share/content
share/internal/fetch/webfile <- share/internal/disk share/report share/names share/content node
share/internal/fetch   <- share/internal/compression share/internal/fetch/webfile share/internal/fetch/picker share/internal/wire share/internal/disk share/report share/names share/content share/internal/bitfield node/pace node node/patience
share/internal/recipe  <- share/internal/fetch share/internal/wire share/internal/disk share/internal/bitfield share/report share/content node
share/internal/resolve <- share/seal share/internal/fetch share/internal/catalog share/internal/trust share/internal/manifest share/internal/wire share/report share/names share/content node/patience node
share/internal/search  <- share/internal/resolve share/internal/fetch share/internal/catalog share/internal/trust share/internal/manifest share/internal/wire share/report share/names share/content node node/patience
share/internal/listing <- share/internal/fetch share/internal/catalog share/internal/disk share/internal/bitfield share/names share/content node
share/internal/publish <- share/internal/listing share/internal/manifest share/internal/catalog share/internal/wire share/report share/names share/content node
share/internal/access  <- share/internal/manifest share/internal/fetch share/internal/catalog share/report share/names share/content node node/patience
share/internal/reader  <- share/internal/wire share/internal/thumbnail share/seal share/internal/access share/internal/resolve share/internal/listing share/internal/fetch share/internal/catalog share/internal/trust share/internal/disk share/report share/names share/content share/internal/bitfield node
share/internal/saving  <- share/internal/recipe share/seal share/internal/listing share/internal/fetch share/internal/catalog share/internal/disk share/report share/names share/content share/internal/bitfield node/errno node
share/internal/replicas <- share/internal/saving share/internal/listing share/internal/fetch share/internal/catalog share/internal/disk share/report share/names share/content share/internal/bitfield node
share/internal/local   <- share/internal/thumbnail share/internal/access share/internal/replicas share/internal/saving share/internal/watch share/internal/publish share/internal/trust share/internal/fetch share/internal/catalog share/internal/disk share/report share/names share/content node
share/internal/serve   <- share/internal/thumbnail share/internal/recipe node/pace share/internal/compression share/internal/local share/internal/access share/internal/replicas share/internal/publish share/internal/manifest share/internal/trust share/internal/fetch share/internal/wire share/internal/catalog share/internal/disk share/report share/names share/content node
share/internal/add     <- share/internal/local share/internal/access share/internal/watch share/internal/publish share/internal/manifest share/internal/listing share/internal/catalog share/internal/disk share/report share/names share/content node
share/internal/offer   <- share/seal share/internal/cpace share/internal/wire share/report share/names share/content node node/patience
share/internal/download <- share/seal share/internal/offer share/internal/reader share/internal/local share/internal/access share/internal/publish share/internal/resolve share/internal/manifest share/internal/trust share/internal/saving share/internal/listing share/internal/fetch share/internal/catalog share/internal/disk share/report share/names share/content node
share/internal/placing <- share/internal/saving share/internal/catalog share/internal/disk share/report share/names share/content
share/internal/follow  <- share/internal/placing share/internal/download share/internal/resolve share/internal/saving share/internal/listing share/internal/catalog share/internal/disk share/report share/names share/content node
share/internal/synced/pathtree <- share/names
share/internal/synced/index <- share/internal/synced/pathtree share/names share/content
share/internal/synced/stignore <- share/names
share/internal/synced/members <- share/names share/report node
share/internal/synced/plainjson <- share/internal/synced/index share/content
share/internal/synced/messages <- share/internal/synced/plainjson share/internal/synced/index share/internal/synced/members share/internal/disk share/internal/wire share/content share/names node
share/internal/synced/inuse <- share/internal/synced/index share/internal/watch share/internal/catalog share/internal/disk share/report share/content
share/internal/synced/excludes <- share/internal/synced/stignore share/internal/disk share/report
share/internal/synced/modes <- share/internal/synced/index
share/internal/synced/problems <- share/internal/disk share/names share/report
share/internal/synced/kept <- share/internal/disk share/internal/placing share/names
share/internal/synced/readings <- share/internal/synced/index share/internal/catalog share/internal/disk
share/internal/synced/state <- share/internal/synced/plainjson share/internal/synced/pathtree share/internal/synced/excludes share/internal/synced/index share/internal/synced/inuse share/internal/synced/messages share/internal/synced/modes share/internal/catalog share/internal/disk share/internal/wire share/content share/names share/report node
share/internal/synced/history <- share/internal/synced/state share/internal/synced/index share/internal/synced/messages share/internal/disk share/internal/wire share/content share/names share/report
share/internal/synced/gitfile <- share/internal/synced/inuse share/internal/placing share/internal/disk share/report
share/internal/synced/renames <- share/internal/synced/state share/content share/internal/synced/index share/names
share/internal/synced/jobs <- share/internal/synced/index share/internal/synced/problems share/internal/placing share/internal/disk share/content share/names share/report
share/internal/synced/doubts <- share/internal/synced/state share/internal/synced/index share/internal/disk share/names share/report
share/internal/synced/chmods <- share/internal/synced/state share/internal/synced/index share/internal/synced/modes share/internal/disk
share/internal/synced  <- share/internal/synced/jobs share/internal/synced/doubts share/internal/synced/chmods share/internal/synced/history share/internal/synced/pathtree share/internal/synced/readings share/internal/synced/members share/internal/synced/messages share/internal/synced/inuse share/internal/synced/excludes share/internal/synced/renames share/internal/synced/modes share/internal/synced/problems share/internal/synced/kept share/internal/synced/state share/internal/synced/index share/internal/synced/gitfile share/internal/synced/stignore share/internal/placing share/internal/download share/internal/fetch share/internal/saving share/internal/watch share/internal/catalog share/internal/wire share/internal/disk share/report share/names share/content node node/errno node/patience
share/internal/activity <- share/report share/names node
share/internal/sealing <- share/seal share/internal/disk share/report share/names node
share/internal/synced/requests <- share/internal/synced share/internal/synced/history share/internal/synced/state share/internal/synced/index share/internal/synced/messages share/internal/synced/excludes share/internal/synced/problems share/internal/fetch share/content share/names share/report
share                  <- share/internal/thumbnail share/internal/synced/requests share/internal/synced/members share/internal/activity share/internal/synced share/internal/download share/seal share/internal/sealing share/internal/follow share/internal/reader share/internal/search share/internal/resolve share/internal/offer share/internal/replicas share/internal/manifest share/internal/trust share/internal/saving share/internal/listing share/internal/fetch share/internal/catalog share/internal/wire share/internal/disk share/report share/names share/content share/internal/bitfield node share/internal/watch share/internal/publish share/internal/access share/internal/local share/internal/serve share/internal/add node/patience node/errno
share/internal/librarytest <- share share/report share/names share/internal/publish node node/patience

coord/internal/enum    <-
coord/report           <- coord/internal/enum share/content
coord/internal/pinset  <- coord/report coord/internal/enum share/content
coord/internal/raftlog <- node
coord/internal/record  <- coord/report coord/internal/pinset share/content node
coord/internal/raftnode <- coord/internal/pinset coord/internal/raftlog node
coord/internal/wire    <- coord/report coord/internal/pinset coord/internal/raftnode coord/internal/record share share/content node
coord/internal/backup  <- coord/report coord/internal/pinset coord/internal/record node
coord/internal/invite  <- coord/internal/pinset coord/internal/record coord/internal/wire share node
coord/internal/follower <- coord/report coord/internal/invite coord/internal/pinset coord/internal/record coord/internal/wire share share/content node
coord/internal/ask     <- coord/internal/raftnode coord/internal/record coord/internal/wire share/content node
coord/internal/replica <- coord/report coord/internal/pinset coord/internal/raftnode coord/internal/record coord/internal/wire share share/content node
coord/internal/lead    <- coord/report coord/internal/pinset coord/internal/raftnode coord/internal/record coord/internal/replica coord/internal/wire share share/content node
coord/internal/answer  <- coord/report coord/internal/lead coord/internal/pinset coord/internal/record coord/internal/replica coord/internal/wire share/content
coord                  <- coord/report coord/internal/answer coord/internal/ask coord/internal/follower coord/internal/lead coord/internal/backup coord/internal/invite coord/internal/replica coord/internal/wire coord/internal/record coord/internal/pinset coord/internal/raftlog coord/internal/raftnode share share/content node

coord/sealed           <- coord share/seal share share/content node

cli/page               <-
cli/fault              <- coord share share/content node node/errno
cli/language           <-
cli/web                <-
cli/gateway            <- cli/web coord/sealed cli/language cli/fault coord share share/content node
cli/control/api        <- cli/fault share share/content node
cli/control/aliases    <- share node
cli/control/groups     <- cli/control/aliases coord/sealed share/seal cli/control/api cli/fault coord share share/content node
cli/control/folder     <- cli/control/api cli/fault cli/gateway share node
cli/control/links      <- cli/page cli/language cli/control/folder cli/control/api cli/fault cli/gateway share share/content node node/errno
cli/control/offers     <- cli/gateway cli/control/links cli/control/folder cli/control/api cli/fault share
cli/control/jobs       <- cli/control/offers cli/control/folder cli/control/api cli/fault share share/content node
cli/control/access     <- cli/control/folder cli/control/api cli/fault cli/gateway share node node/errno
cli/control/localfiles <- cli/control/api cli/fault cli/gateway share node
cli/control/doors      <- cli/control/access cli/control/localfiles cli/control/api cli/fault
cli/control/syncfiles  <- cli/control/api cli/fault share share/content
cli/control/metrics    <- cli/control/jobs cli/control/groups cli/fault coord share node
cli/control            <- cli/control/doors cli/control/aliases cli/control/metrics cli/control/syncfiles coord/sealed share/seal cli/page cli/language cli/control/access cli/control/localfiles cli/control/jobs cli/control/offers cli/control/links cli/control/folder cli/control/groups cli/control/api cli/fault cli/gateway coord share share/content node node/errno node/patience
cli/manual             <-
cli/internal/desktop   <-
cli/internal/human     <- cli/control cli/control/api cli/control/jobs cli/fault share share/content node
cli/internal/console   <- cli/internal/desktop cli/control/aliases cli/internal/human cli/control/api cli/fault share share/content node
cli/internal/config    <- cli/internal/console cli/internal/human cli/control cli/control/api cli/fault coord share share/seal node node/errno
cli/internal/service   <- cli/language cli/web cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/api cli/fault share node
cli/internal/help      <- cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/groups cli/control/jobs cli/fault cli/manual share node/patience
cli/internal/connect   <- cli/control/aliases cli/internal/service cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/api cli/control/groups cli/fault cli/web coord coord/sealed share share/content node
cli/internal/grouping  <- cli/control cli/internal/connect cli/internal/config cli/internal/console cli/internal/human cli/control/api cli/control/groups cli/control/jobs cli/fault coord coord/sealed share share/seal node
cli/internal/sending   <- cli/internal/connect cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/api cli/control/jobs cli/control/offers cli/fault share node/errno
cli/internal/syncing   <- cli/control/syncfiles cli/internal/connect cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/api cli/control/offers cli/fault share
cli/internal/sharing   <- cli/internal/sending cli/internal/connect cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/api cli/control/jobs cli/control/links cli/control/offers cli/fault share share/content
cli/internal/running   <- cli/control/links cli/internal/desktop cli/control/doors cli/language cli/internal/syncing cli/internal/sending cli/internal/connect cli/internal/service cli/internal/config cli/internal/console cli/internal/human cli/control cli/control/api cli/fault cli/page share node
cli/internal/checks    <-
cli                    <- cli/internal/running cli/internal/sharing cli/internal/syncing cli/internal/sending cli/internal/grouping cli/internal/help cli/internal/service cli/internal/config cli/internal/console cli/internal/human cli/control cli/fault cli/manual coord share
cli/p2pshare           <- cli
cli/p2psharew          <-
cli/release            <- cli share/content
cli/e2e/lab            <- node/testset
cli/e2e                <- cli/e2e/lab cli cli/page cli/manual cli/language cli/control cli/control/api cli/control/groups cli/control/folder cli/control/jobs cli/control/links cli/control/offers cli/fault coord share share/content node
`

// osfile is a package that all others may import. It replaces some functions of package os, see
// TestFilesAreOpenedByOsfile.
const osfile = "node/osfile"

// basics lists the packages that all others may import.
var basics = []string{osfile, "node/limit", "node/retry"}

// testHelpers lists packages that all tests may import.
var testHelpers = []string{"node/testset", "node/nodetest", "node/internal/ipfstest", "share/internal/sharetest", "share/internal/peertest", "share/internal/librarytest", "cli/e2e/lab"}

// exclusiveImports lists the packages or files that may import a large module. imported is the path of the
// module or the beginning of it.
var exclusiveImports = []struct{ imported, only string }{
	{"github.com/libp2p/go-libp2p-kad-dht", "node/internal/kademlia node/internal/ipfs"},
	{"github.com/hashicorp/raft", "coord/internal/raftlog coord/internal/raftnode"},
	{"github.com/hashicorp/raft-wal", "coord/internal/raftlog"},
	{"lukechampine.com/blake3", "share/content share/content/internal/wide"},
	{"github.com/gtank/ristretto255", "share/internal/cpace"},
	{"golang.org/x/image", "share/internal/thumbnail"},
	{"github.com/klauspost/compress", "share/internal/compression"},
	{"github.com/godbus/dbus", "cli/internal/desktop/shell_bus.go cli/internal/desktop/tray_bus.go"},
	{"github.com/tc-hib/winres", "cli/release/windows.go"},
	{"filippo.io/age", "share/seal"},
	{"github.com/spf13/cobra", "cli cli/internal/console cli/internal/config cli/internal/service cli/internal/help cli/internal/connect cli/internal/grouping cli/internal/sending cli/internal/syncing cli/internal/sharing cli/internal/running"},
	{"github.com/BurntSushi/toml", "cli/internal/config/toml.go"},
	{"net/http", "cli/control cli/control/access cli/control/doors cli/control/localfiles cli/control/syncfiles cli/control/metrics cli/control/api cli/control/folder cli/control/groups cli/control/links cli/control/offers cli/control/jobs cli/fault cli/gateway share/internal/fetch/webfile node/internal/portmap/upnp.go"},
}

// pure lists packages that only compute: they use no goroutines, clocks, files, sockets, locks or loggers.
var pure = []string{"share/content", "node/limit", "share/internal/bitfield", "share/internal/cpace", "share/internal/fetch/picker", "coord/internal/pinset"}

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

// topLevel lists everything that the root of the repository may contain, except names that begin with a dot.
var topLevel = []string{"node", "share", "coord", "cli", "go.mod", "go.sum", "README.md", "LICENSE", "CHANGELOG.md"}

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

// walkGo calls fn for each Go file of the repository, except in testdata and in directories that begin with a dot.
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
		if d.IsDir() {
			if rel != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata") {
				return fs.SkipDir
			}
			return nil
		}
		if filepath.Ext(p) != ".go" || strings.HasPrefix(d.Name(), ".") {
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

func parseArrows(t *testing.T) map[string][]string {
	t.Helper()
	table := map[string][]string{}
	var above []string
	for line := range strings.Lines(arrows) {
		pkg, imports, ok := strings.Cut(line, "<-")
		if !ok {
			continue
		}
		pkg = strings.TrimSpace(pkg)
		for _, to := range strings.Fields(imports) {
			if !slices.Contains(above, to) {
				t.Errorf("arrows: %s may import %s, which does not stand above it", pkg, to)
			}
		}
		above = append(above, pkg)
		table[pkg] = strings.Fields(imports)
	}
	return table
}

func TestImportsAreAllowed(t *testing.T) {
	table := parseArrows(t)
	for _, s := range parseModule(t) {
		allowed, known := table[s.pkg]
		if !known {
			t.Errorf("%s: package %s has no row in arrows", s.path, s.pkg)
			continue
		}
		if s.test { // an external test imports the package that it tests
			allowed = slices.Concat(allowed, testHelpers, []string{s.pkg})
		}
		if within(s.pkg, "share/internal") && strings.HasSuffix(s.file.Name.Name, "_test") { // it may use the whole library
			allowed = slices.Concat(allowed, table["share"], []string{"share"})
		}
		for _, imported := range s.imports() {
			to, ours := strings.CutPrefix(imported, module+"/")
			if ours && !slices.Contains(basics, to) && !slices.Contains(allowed, to) {
				t.Errorf("%s imports %s; %s may import %v", s.path, to, s.pkg, allowed)
			}
		}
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
				if within(imported, denied) && imported != "math/rand/v2" {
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
				if ok && (slices.Contains(impureCalls[pkg.Name], n.Sel.Name) || pkg.Name == "rand" && !slices.Contains(seeded, n.Sel.Name)) {
					t.Errorf("%s uses %s.%s: a pure package does not act", s.path, pkg.Name, n.Sel.Name)
				}
			}
			return true
		})
	}
}

// TestFilesAreOpenedByOsfile checks that no package opens or renames files by package os, or by os.Root.Rename. On
// Windows, these functions fail when another program or another part of this one has the file open.
func TestFilesAreOpenedByOsfile(t *testing.T) {
	otherSystem := regexp.MustCompile(`_(linux|unix|bsd|darwin)\.go$`)
	for _, s := range parseModule(t) {
		if s.test || s.pkg == osfile || slices.Contains(testHelpers, s.pkg) || s.pkg == "cli/release" || otherSystem.MatchString(s.path) ||
			strings.HasSuffix(s.path, "disk/identity_windows.go") { // it opens files without access to their data, which is in nobody's way
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			pkg, _ := sel.X.(*ast.Ident)
			inOS := pkg != nil && pkg.Name == "os" && slices.Contains([]string{"Open", "OpenFile", "Create", "CreateTemp"}, sel.Sel.Name)
			if inOS || sel.Sel.Name == "Rename" && (pkg == nil || pkg.Name != path.Base(osfile) && pkg.Name != "fsnotify") {
				t.Errorf("%s uses %s: use package osfile", s.path, sel.Sel.Name)
			}
			return true
		})
	}
}

// initException is a file that reverts the init function of another module. Only another init function runs
// early enough.
const initException = "coord/internal/raftlog/stop.go"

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
				if ok && pkg.Name == "os" && n.Sel.Name == "Exit" && s.pkg != "cli/p2pshare" && s.pkg != "cli/release" {
					t.Errorf("%s uses os.Exit: return an error", s.path)
				}
			}
			return true
		})
	}
}

func TestTopLevelHasOnlyKnownEntries(t *testing.T) {
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") && !slices.Contains(topLevel, e.Name()) {
			t.Errorf("%s at the top level: move it into one of the packages", e.Name())
		}
	}
}

// within reports whether an import path is prefix or lies below it.
func within(imported, prefix string) bool {
	return imported == prefix || strings.HasPrefix(imported, prefix+"/")
}
