package checks

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// sentenceSearches lists the functions that may search the text of an error, each with its reason.
var sentenceSearches = map[string]string{
	"cli/internal/fault.About":    "it looks for the user's own argument, in errors of any origin",
	"share/report.surroundCauses": "fmt.Errorf keeps no format, so it looks for the whole text of the wrapped error",
	"node.PlainText":              "libp2p's report of a dial is only text",
	"node.dialFailureCause":       "libp2p has no value for a missing reservation",
	"node.haveDialsCrossed":       "TLS has no value for this error",
	"node.Error":                  "libp2p returns the cause of a ListenError only as text",
	"cli/internal/commands/running.runDaemonUntilRestart": "libp2p returns the cause of a ListenError only as text",
	"node/internal/streams/proxy.requestBySOCKS":          "the SOCKS library has no error values",
	"coord/internal/state/raftnode.awaitApplyOutcome":     "Raft returns the errors of its log only as text",
	"coord.forwardToLeader":                               "a leader has one word for all denials; both sides use the same constant",
	"cli/internal/user/config.readFile":                   "the TOML library puts its own name before its errors",
	"cli/internal/control/api.findUnknownFieldOrOp":       "an older daemon names what it does not know only in its message",
}

var (
	// searchingCall matches the functions of package strings and the methods of regular expressions that look for a text.
	searchingCall = regexp.MustCompile(`^strings\.(Contains|Has|Cut|Replace|Index|LastIndex|Split|TrimPrefix|TrimSuffix)|\.(Match|Find|ReplaceAll)\w*String|\.Replace$`)
	// finishedSentence matches the expressions whose value is a text for people.
	finishedSentence = regexp.MustCompile(`\.(Message|Hint|BriefHint|Remedy|Why|Error\(\))$|\b(PlainText|ErrorText)\(\w+\)$`)
)

// Code that searches a sentence breaks in silence when the sentence is reworded.
func TestFinishedSentencesAreNotSearched(t *testing.T) {
	found := map[string]bool{}
	for _, s := range parseModule(t) {
		if s.test || slices.Contains(testHelpers, s.pkg) {
			continue
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || !searchesSentence(f) {
				continue
			}
			name := s.pkg + "." + f.Name.Name
			found[name] = true
			if sentenceSearches[name] == "" {
				t.Errorf("%s in %s searches the text of a message: use errors.Is, a key, or a report.Sentence", name, s.path)
			}
		}
	}
	for name := range sentenceSearches {
		if !found[name] {
			t.Errorf("%s searches no sentence: remove it from the list", name)
		}
	}
}

// searchesSentence also notices a sentence that f has assigned to a variable.
func searchesSentence(f *ast.FuncDecl) (searches bool) {
	variables := map[string]bool{}
	isSentence := func(e ast.Expr) bool {
		text := types.ExprString(e)
		return variables[text] || finishedSentence.MatchString(text)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				if isSentence(value) {
					variables[types.ExprString(n.Lhs[i])] = true
				}
			}
		case *ast.CallExpr:
			isSearch := len(n.Args) > 0 && searchingCall.MatchString(types.ExprString(n.Fun))
			searches = searches || (isSearch && isSentence(n.Args[0]))
		}
		return true
	})
	return searches
}
