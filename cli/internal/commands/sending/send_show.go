package sending

import (
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// sendPrinter prints the progress of an offer. It is not safe for concurrent use.
type sendPrinter struct {
	con          *console.Console
	progress     *console.Progress
	devices      human.Devices
	to           string // the receiver, or the device that stores the offer, as the user named it; may be empty
	link         bool   // the user set --link
	noLink       bool   // the user set --no-link
	detached     bool
	offered      bool // the offer was created, and its code works
	isIncomplete bool // a warning has named a file that is left out

	code       string
	command    string // what the receiver has to type, as it was printed
	reach      string // the line that says where the code works, if it is the last one on the terminal
	taking     string // the line that names who downloads the offer, if it is the last one on the terminal
	readsLines bool   // the user can type a line; see joinIPFSOnRequest
	invites    bool   // the line tells the user to type i

	printed    offers.Offered // the offer as it was printed
	lines      <-chan string  // the lines that the user types; nil until joinIPFSOnRequest reads them
	joinedIPFS bool           // the user has typed i
}

func (s *sendPrinter) printEvent(e api.Event) {
	con := s.con
	if w, ok := e.(*api.Warning); ok && w.Key == report.KeyLeftOut {
		s.isIncomplete = true
	}
	offered, isOffer := e.(*offers.Offered)
	opened, isEarly := e.(*offers.Opened)
	if isEarly {
		offered = &opened.Offered
	}
	if offered != nil && s.noLink { // a daemon may have a web page of its own
		offered.WebLink = ""
	}
	again := isOffer && s.offered // it was printed when its code began to work
	moved := offered != nil && s.printed.ID != "" && offered.Link == s.printed.Link && offered.WebLink == s.printed.WebLink
	hasOtherHidden := again && len(offered.Hidden) > 0 && hiddenLine(offered) != hiddenLine(&s.printed)
	if offered != nil {
		s.offered = true
		s.printed = *offered
	}
	_, isReach := e.(*offers.Reach)
	taking := s.taking
	if _, isProgress := e.(*api.Progress); !isReach && !isProgress && !again {
		s.reach, s.taking = "", "" // another line follows them
	}
	if con.JSON {
		if (!isReach && !con.Quiet) || isOffer {
			con.EmitJSON(e)
		}
		return
	}
	switch e := e.(type) {
	case *api.Warning:
		_, lacksPlainLink := e.Values[offers.ValuePlainLink]
		if s.link || !lacksPlainLink {
			s.progress.PrintEvent(e)
		}
	case *offers.Offered, *offers.Opened:
		s.progress.EraseBar()
		if !again && !moved { // an offer that has moved to a daemon is printed again only if it has other links
			s.printOffer(offered)
		}
		if hasOtherHidden { // a large folder was not completely listed when the code was printed
			s.reach = ""
			s.taking = ""
			con.PrintRows(hiddenLine(offered))
		}
		if !again && !con.Quiet {
			s.printInitialReach(offered)
		}
	case *offers.Reach:
		s.invites = s.invites && e.Reach == share.LinkNetwork && len(e.Flags) == 0
		text := human.Reach(e.Reach, e.Obstacles)
		if command := human.GetCommand(e.Flags, s.code); len(e.Flags) > 0 && command != s.command && (e.Reach == share.LinkAnywhere || human.IsUnhindered(e.Obstacles)) {
			text += ", with " + command
		}
		s.printReachLine(text, e.Obstacles...)
	case *offers.WrongCode:
		s.progress.PrintLine(wrongCodeLine(e))
	case *offers.Taking:
		s.progress.EraseBar()
		s.taking = s.takingLine(e.Receiver, e.Alias)
		con.PrintInfo("%s", s.taking)
	case *offers.Delivered:
		s.progress.EraseBar()
		if con.IsBrief() && taking == s.takingLine(e.Receiver, e.Alias) {
			s.eraseLastLine(taking)
		}
		con.PrintInfo("%s", s.deliveredLine(e))
	case *offers.Declined:
		verb := "declined"
		if e.Cancelled {
			verb = "cancelled"
		}
		s.progress.PrintLine(verb + " by " + s.devices.Peer(e.Receiver, e.Alias))
	default:
		s.progress.PrintEvent(e)
	}
}

func (s *sendPrinter) deliveredLine(e *offers.Delivered) string {
	receiver := "a guest at " + e.Browser
	if e.Browser == "" {
		receiver = s.devices.Peer(e.Receiver, e.Alias)
	}
	if part := human.Part(e.Tally, e.Picked); part != "" {
		return "delivered " + part + " to " + receiver
	}
	return "delivered to " + receiver
}

func (s *sendPrinter) takingLine(receiver peer.ID, alias string) string {
	return s.devices.Peer(receiver, alias) + " downloads it"
}

// printOffer prints a new offer. The code is near the end, where it stays visible.
func (s *sendPrinter) printOffer(e *offers.Offered) {
	con := s.con
	if con.Quiet { // the code is the requested data, so -q prints it as well
		if e.Code != "" {
			fmt.Fprintln(con.Out, e.Code)
			con.Out.Flush()
		}
		return
	}
	end := "Ctrl-C"
	if s.detached || e.Sealed {
		end = "p2pshare inbox end " + e.ID
	}
	to := ""
	switch {
	case e.Sealed:
		to = s.devices.PeerWithID(e.Holder, s.to)
	case e.Code == "":
		to = s.devices.PeerWithID(e.To, s.to)
	}
	height := console.TerminalHeight(con.IO.Out) - con.NoteRows
	if e.Reach != "" {
		height--
	}
	con.PrintRows(openOfferLines(e, to, end, height, time.Now())...)
}

// printInitialReach prints where the code of a new offer works.
func (s *sendPrinter) printInitialReach(e *offers.Offered) {
	if e.Reach != "" {
		s.code = human.ShortCode(e.Code)
		s.command = human.GetCommand(e.Flags, s.code)
		text := human.Reach(e.Reach, e.Obstacles)
		s.invites = s.readsLines && !s.joinedIPFS && e.Reach == share.LinkNetwork
		if s.invites {
			text += ". Type i and Enter to go further (IPFS and BitTorrent)"
		}
		s.printReachLine(text, e.Obstacles...)
	}
	if s.con.IsOffline() {
		s.reach = ""
		s.con.PrintNote("this device is on no network: nobody else can download it until it is connected")
	}
}

func (s *sendPrinter) printSent(sent *offers.Sent) {
	switch {
	case s.con.JSON:
		s.con.EmitJSON(sent)
	case sent.Holder == "":
	case s.printed.Tally.IsPartial():
		s.con.PrintInfo("left      only %s: you can switch this device off", s.printed.Tally)
	default:
		s.con.PrintInfo("left      everything is there: you can switch this device off")
	}
}

// printReachLine prints where the code works. It replaces the earlier text if nothing was printed since.
func (s *sendPrinter) printReachLine(text string, obstacles ...api.Obstacle) {
	s.progress.EraseBar()
	line := "reach     " + text
	s.eraseLastLine(s.reach)
	s.con.PrintRows(line)
	s.taking = ""
	s.reach = line
	if s.con.PrintRemedies(obstacles) {
		s.reach = ""
	}
}

// eraseLastLine erases a line that is the last one on a terminal, if it has taken one row. It does nothing for an empty line.
func (s *sendPrinter) eraseLastLine(line string) {
	width := s.progress.Width
	canRedraw := width != nil && console.IsTerminal(s.con.IO.Out)
	if line != "" && canRedraw && width() > human.Width(line) {
		s.con.Out.WriteString("\x1b[A\r\x1b[K")
	}
}

// openOfferLines returns the lines that describe an open offer to its sender. The argument to names the receiver, or the
// peer that stores a sealed offer. height is the number of rows of the terminal, or 0 without a terminal. The QR code is
// left out unless it fits there together with the other lines, the typed command and a progress bar.
func openOfferLines(e *offers.Offered, to, howToEnd string, height int, now time.Time) []string {
	what, amount := offerNamesAndSize(e.Offer)
	verb := "sends     "
	if e.Sealed {
		verb = "leaves    "
	}
	isTerminal := height > 0
	hasFolder := !e.Sealed && slices.ContainsFunc(e.Items, func(item share.OfferItem) bool { return item.Kind == share.KindDir })
	firstLine := func(remark string) string {
		return verb + human.Clip(what, human.ScreenColumns-human.Width(verb+amount+remark)) + amount + remark
	}
	lines := []string{firstLine("")}
	if hasFolder && isTerminal {
		lines[0] = firstLine("; files added later are not sent")
	} else if hasFolder {
		lines = append(lines, "later     new files in a folder are not sent")
	}
	if len(e.Hidden) > 0 {
		lines = append(lines, hiddenLine(e))
	}
	until := offers.Clock(e.Expires, now) + ", or " + howToEnd
	if e.Left == 1 && e.Link+e.WebLink != "" {
		until += "; it works once"
	}
	if e.Sealed {
		lines = append(lines, "at        "+to+", encrypted")
	} else if e.Code == "" {
		return append(lines, "to        "+to, "until     "+until)
	}
	short := human.ShortCode(e.Code)
	last := []string{"get it    " + human.GetCommand(e.Flags, short), "until     " + until}
	if short != e.Code {
		last = slices.Insert(last, 1, "or        "+human.GetCommand(omitMainline(e.Flags), e.Code)+" with earlier versions")
	}
	if e.WebLink != "" {
		last = slices.Insert(last, 1, "browser   "+e.WebLink)
	}
	if e.Link != "" {
		phones := []string{"phones    " + e.Link}
		whole := slices.Concat(lines, phones, human.QRCode(e.Link), last)
		if len(e.Hidden) > 0 && human.CountRows(whole) > height-2 { // the first line makes room for the hidden files
			whole[0] = firstLine("; until " + until)
			whole = whole[:len(whole)-1]
		}
		if human.CountRows(whole) <= height-2 {
			return whole
		}
		lines = append(lines, phones...)
	}
	if isTerminal {
		return append(lines, last...)
	}
	return slices.Concat(lines, []string{"", "    " + short, ""}, last) // scripts look for the code on a line of its own
}

// hiddenLine counts the hidden files of an offer, and names as many entries as fit.
func hiddenLine(e *offers.Offered) string {
	line := "hidden    also sends " + human.Plural(int(e.HiddenFiles), "file") + ": "

	const more = ", …"
	for i, path := range e.Hidden {
		next := share.Escape(path)
		if i > 0 {
			next = ", " + next
		}
		if i > 0 && human.Width(line+next+more) > human.ScreenColumns {
			return line + more
		}
		line += next
	}
	return human.Clip(line, human.ScreenColumns)
}

func wrongCodeLine(e *offers.WrongCode) string {
	if e.Left == 0 {
		return "somebody tried a wrong code: that was the last try"
	}
	return "somebody tried a wrong code: the right one still works"
}

// checkComplete returns the error of a command that has succeeded, except for files that it has left out.
func (s *sendPrinter) checkComplete(partialOK bool) error {
	if !s.isIncomplete || partialOK {
		return nil
	}
	return fault.Errorf(fault.Partial, "some files were left out").
		WithHint("the warnings name them; list them in a .p2pignore file, or use --partial-ok, to make the exit code 0")
}

// omitMainline returns the flags of an offer for versions that know only IPFS.
func omitMainline(flags []string) (known []string) {
	for i := 0; i < len(flags); i++ {
		switch flags[i] {
		case "--internet":
			known = append(known, "--ipfs")
		case "--mainline-nodes":
			i++ // its value
		default:
			known = append(known, flags[i])
		}
	}
	return known
}
