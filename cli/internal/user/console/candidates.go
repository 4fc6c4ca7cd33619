package console

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// answersMax is how often the user may try to pick a candidate.
const answersMax = 3

// PickCandidate lets the user pick one of the candidates of e. Without a choice, it returns e.
func (c *Console) PickCandidate(ctx context.Context, e *fault.Error) (*share.Candidate, error) {
	shown := e.Candidates[:min(len(e.Candidates), human.CandidatesShownMax)]
	c.PrintOnStderr("%s", e.Message)
	c.PrintCandidates(e.Candidates)
	asked := *e
	asked.Candidates = nil // already printed

	in := bufio.NewReaderSize(io.LimitReader(c.IO.In, answersMax*AnswerMax), AnswerMax)
	for range answersMax {
		answer, err := c.Ask(ctx, in, fmt.Sprintf("which one? [1-%d, or nothing for none] ", len(shown)))
		n, notNumber := strconv.Atoi(answer)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil || answer == "":
			return nil, &asked
		case notNumber == nil && n >= 1 && n <= len(shown):
			return &shown[n-1], nil
		}
	}
	return nil, &asked
}

// DecideOnOffers lets a person decide about a name that others offer, while a group or a contact can't be asked. It returns
// the offer to take. A script gets the error, with a command that takes the first offer. Any other err is returned unchanged.
//
// what is the argument that the user has typed. verb begins the question, as in "Download".
func (c *Console) DecideOnOffers(cmd *cobra.Command, verb, what string, err error) (*share.Candidate, error) {
	e := fault.Of(err)
	if e == nil || e.Key != fault.KeyUndecided {
		return nil, err
	}

	first := &e.Candidates[0]
	by := c.Devices().Peer(first.Publishers[0], "")
	e = e.WithHint("to take it from %s: %s", by, formatCommandForOffer(cmd, what, e.Candidates))
	if !c.IsInteractive() {
		return nil, e
	}
	if len(e.Candidates) > 1 {
		return c.PickCandidate(cmd.Context(), e)
	}
	if first.JustSeen {
		return first, nil
	}

	message, _ := c.wordError(e)
	question := fmt.Sprintf("%s\n%s it from %s (%s)?", message, verb, by, human.DescribeOffer(*first))
	agrees, _ := c.AskForConsent(cmd.Context(), question)
	if err := cmd.Context().Err(); err != nil {
		return nil, err
	}
	if !agrees {
		return nil, fault.Errorf(e.Code, "%q was not taken from %s", share.Escape(what), by)
	}
	return first, nil
}

// RunWithOffers calls run with what the user has typed. If a person then accepts an offer (see DecideOnOffers), it calls run
// again, with an argument that means this offer.
func (c *Console) RunWithOffers(cmd *cobra.Command, verb, what string, literal bool, run func(what string, literal bool) error) error {
	offer, err := c.DecideOnOffers(cmd, verb, what, run(what, literal))
	if offer == nil {
		return err
	}
	return run(nameOffer(*offer, what), false)
}

// nameOffer returns an argument that means an offer, in place of the one that the user has typed. It keeps a path in a folder.
func nameOffer(offer share.Candidate, what string) string {
	name, _, _ := strings.Cut(what, "/")
	if share.Name(name).Lookup() == offer.Name.Lookup() {
		return offer.Publishers[0].String() + "/" + what
	}

	link := share.Link{ID: offer.ID, Name: offer.Name, Kind: offer.Kind} // DEVICE/NAME can't have a #PREFIX
	return link.String() + strings.TrimPrefix(what, name)
}

// formatCommandForOffer returns the command that the user has typed, changed so that it takes the first offer.
func formatCommandForOffer(cmd *cobra.Command, what string, offers []share.Candidate) string {
	if len(offers) == 1 && cmd.Flags().Lookup("any") != nil {
		return formatTypedCommand(cmd, what, []string{"--any"}, "any")
	}
	return formatTypedCommand(cmd, nameOffer(offers[0], what), nil, "literal")
}
