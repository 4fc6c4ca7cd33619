package control

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// A share keeps the reach that its user was told. This file has the requests that ask the user whether it may go farther.

// ReachQuestions is the answer of GET /shares/reach.
type ReachQuestions struct {
	Questions []share.ReachQuestion `json:"questions"` // each is about at least one share
}

// ReachQuestionsNow is an event of POST /stay. It has the suspended shares, and the other questions that are open.
type ReachQuestionsNow ReachQuestions

// ExtendRequest is the body of POST /shares/reach.
type ExtendRequest struct {
	To    share.Extension `json:"to"`    // as in the question
	Token string          `json:"token"` // as in the question
	Agree bool            `json:"agree"` // true: the shares go farther; false: they do not, and the question is not asked again
}

// ReachAnswered reports that an ExtendRequest was recorded.
type ReachAnswered struct {
	TakenOut []share.TakenOut `json:"taken_out,omitempty"` // never set
}

func (*ReachQuestionsNow) Event() string { return "reach_questions" }
func (*ReachAnswered) Event() string     { return "reach_answered" }

// KindOutdatedQuestion is the kind of the error for an answer whose question would be another one now.
const KindOutdatedQuestion = "outdated_question"

// chooseArea returns the area of a share whose user is about to be told its reach.
func (t checkedTerms) chooseArea(scope share.Scope) share.Area {
	if !scope.LANOnly && (t.reachesFar || scope.To != "") {
		return share.Area{}
	}
	return t.here
}

func checkExtension(to share.Extension) error {
	if to != share.ExtendHere && to != share.ExtendAnywhere {
		return fault.Errorf(fault.Usage, "to must be here or anywhere")
	}
	return nil
}

// getReachQuestions answers GET /shares/reach.
func (s *shareServer) getReachQuestions(r *http.Request) (*ReachQuestions, error) {
	answer := &ReachQuestions{Questions: []share.ReachQuestion{}}
	to := share.Extension(r.URL.Query().Get("to"))
	if to == "" {
		open, err := s.library.OpenReachQuestions()
		answer.Questions = append(answer.Questions, open...)
		return answer, err
	}
	if err := checkExtension(to); err != nil {
		return nil, err
	}
	q, err := s.library.ReachQuestionAbout(to, api.QueryFlag(r, "declined"))
	if q.Count > 0 {
		answer.Questions = append(answer.Questions, q)
	}
	return answer, err
}

// answerReachQuestion answers POST /shares/reach.
func (s *shareServer) answerReachQuestion(r *http.Request, req ExtendRequest) (api.Event, error) {
	if err := checkExtension(req.To); err != nil {
		return nil, err
	}
	err := s.library.AnswerReachQuestion(r.Context(), share.ReachQuestion{To: req.To, Token: req.Token}, req.Agree)
	if errors.Is(err, share.ErrOutdatedQuestion) {
		return nil, fault.Errorf(fault.Refused, "nothing was changed, because %v", err).OfKind(KindOutdatedQuestion).
			WithHint("p2pshare status shows which shares wait now")
	}
	return &ReachAnswered{}, err
}

// WatchReachLimits yields Library.ListReachLimits now, and whenever other networks change it, until ctx ends.
func WatchReachLimits(ctx context.Context, n *node.Node, library *share.Library) iter.Seq[[]share.ReachQuestion] {
	return func(yield func([]share.ReachQuestion) bool) {
		last := []share.ReachQuestion{{}} // unlike any result
		for range n.WatchLocalNetworks(ctx) {
			limits, _ := library.ListReachLimits() // if the catalog can't be read, the peer stops and reports that
			isSame := slices.EqualFunc(limits, last, func(a, b share.ReachQuestion) bool { return a.Token == b.Token })
			if !isSame && !yield(limits) {
				return
			}
			last = limits
		}
	}
}

// DescribeReachQuestion returns the finding that names the shares of a question, and the command that agrees to it.
func DescribeReachQuestion(q share.ReachQuestion) Finding {
	return reachFindings[q.Cause].Report(share.Values{"n": q.Count, "names": NameSharesOf(q), "to": q.To, "where": DescribeExtension(q)})
}

var reachFindings = map[share.ReachCause]finding.Kind{
	share.CauseMoved:         finding.SharesSuspendedAfterMove,
	share.CauseUnknownRouter: finding.SharesSuspendedWithoutRouter,
	share.CauseSecondNetwork: finding.SharesNotOnSecondNetwork,
	share.CauseJoined:        finding.SharesStayAfterJoin,
}

// DescribeExtension returns where a question would take its shares.
func DescribeExtension(q share.ReachQuestion) string {
	switch {
	case q.To == share.ExtendAnywhere:
		return "beyond this network"
	case q.Cause == share.CauseSecondNetwork:
		return "on the second network"
	}
	return "on this network"
}

// NameSharesOf returns the names of a question's shares for a terminal.
func NameSharesOf(q share.ReachQuestion) string {
	var names []string
	for _, name := range q.Names {
		names = append(names, share.Escape(string(name)))
	}
	text := strings.Join(names, ", ")
	if more := q.Count - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// ReachQuestions returns the open questions. If to is not empty, it returns the question about that extension, also if it is
// not open; withDeclined then includes the shares for which the user has declined it.
func (c *Client) ReachQuestions(ctx context.Context, to share.Extension, withDeclined bool) ([]share.ReachQuestion, error) {
	query := url.Values{"to": {string(to)}, "declined": {strconv.FormatBool(withDeclined)}}
	var answer ReachQuestions
	err := c.Fetch(ctx, pathReach+"?"+query.Encode(), &answer)
	return answer.Questions, err
}

// AnswerReachQuestion records the user's answer.
func (c *Client) AnswerReachQuestion(ctx context.Context, q share.ReachQuestion, agree bool) (*ReachAnswered, error) {
	return api.Call[*ReachAnswered](ctx, c.Client, http.MethodPost, pathReach, ExtendRequest{To: q.To, Token: q.Token, Agree: agree})
}
