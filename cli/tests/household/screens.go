package household

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
)

// These exit codes are in the manual.
const (
	exitDone     = 0
	exitUsage    = 2
	exitNotFound = 3
	exitRefused  = 9
	exitPartial  = 12
)

var (
	addedPattern     = regexp.MustCompile(`(?m)^added +(.+?)/?  .*?(?:, for (.*))?$`)
	getLinkPattern   = regexp.MustCompile(`(?m)^get it +p2pshare get '?(p2pshare:[^'\s]+)`)
	clockPattern     = regexp.MustCompile(`(?m)^(?:reach .*, )?until +(\d\d:\d\d)`)
	leftOutPattern   = regexp.MustCompile(`(?m)^warning: left out (.+?): `)
	takenOutPattern  = regexp.MustCompile(`(?m)^warning: (?:the offer of )?(.+) (?:is now shared without it|no longer has it)`)
	removedPattern   = regexp.MustCompile(`(?m)^removed .*\(the file stays at (.*)\)$`)
	extendedPattern  = regexp.MustCompile(`^shared +(.*?)( and \d+ more)?, also (on|beyond) this network`)
	sentPattern      = regexp.MustCompile(`^sent +(.+?), [^,]*, to "?(\w+)`)
	deliveredPattern = regexp.MustCompile(`^delivered to "?(\w+)`)
	codePattern      = regexp.MustCompile(`\d{4}(-[a-z]+){3,}`)
	offerIDPattern   = regexp.MustCompile(`"id":"(\w+)"`)
	peerIDPattern    = regexp.MustCompile(`12D3Koo\w{45}`)
	farPattern       = regexp.MustCompile(`anywhere|through your bootstrap peer|for now on this network`)
	joinPattern      = regexp.MustCompile(`([\d.]+:\d+) ?(p2pshare-key-\S+)?`)
	labeledPattern   = regexp.MustCompile(`(?m)^([a-z]+(?: it)?)  +(.*)$`)
)

// findLabeled returns the rest of the first line with a label, such as "reach", or "".
func findLabeled(screen, label string) string {
	for _, m := range labeledPattern.FindAllStringSubmatch(screen, -1) {
		if m[1] == label {
			return m[2]
		}
	}
	return ""
}

// findAll returns the first group of each match.
func findAll(pattern *regexp.Regexp, screen string) (found []string) {
	for _, m := range pattern.FindAllStringSubmatch(screen, -1) {
		found = append(found, m[1])
	}
	return found
}

// findQuestion returns the last line of a screen if that waits for an answer, or "".
func findQuestion(screen string) string {
	last := screen[strings.LastIndex(screen, "\n")+1:]
	if strings.HasSuffix(last, "] ") {
		return last
	}
	return ""
}

func isReady(screen string) bool { return findLabeled(screen, "ready") != "" }

// hasResult reports whether a command that may stay has printed what it has done.
func hasResult(verb, screen string) bool {
	switch verb {
	case "daemon", "bootstrap":
		return isReady(screen)
	case "add":
		return findLabeled(screen, "reach") != ""
	case "send":
		return findLabeled(screen, "reach") != "" || findLabeled(screen, "to") != ""
	case "serve-link":
		return findLabeled(screen, "serves") != ""
	}
	return false
}

// isServing reports whether a person can leave a command alone, because it serves, or waits for the end of another one.
func isServing(verb, screen string) bool {
	return hasResult(verb, screen) || strings.Contains(screen, "p2pshare starts when process")
}

// added is what the screen of add says about a new share.
type added struct {
	name, audience, reach, link string
	clock                       string   // when it expires, as 15:04; empty: it does not
	leftOut                     []string // paths in the new share
	takenOutOf                  []string // the folders that no longer contain the new share
}

// readAdded reads the screen of add with one path, in a terminal or a script.
func readAdded(screen string) (a added, ok bool) {
	m := addedPattern.FindStringSubmatch(screen)
	if m == nil {
		return a, false
	}
	return added{
		name:       m[1],
		audience:   m[2] + findLabeled(screen, "for"),
		reach:      findLabeled(screen, "reach"),
		link:       cmp.Or(findLabeled(screen, "link"), strings.Join(findAll(getLinkPattern, screen), "")),
		clock:      strings.Join(findAll(clockPattern, screen), ""),
		takenOutOf: findAll(takenOutPattern, screen),
		leftOut:    findAll(leftOutPattern, screen),
	}, true
}

// reachesFar reports whether a text about the reach promises more than the local network, now or later.
func reachesFar(reach string) bool {
	return farPattern.MatchString(reach)
}

// A row is a line of ls, lan or find with --json.
type row struct {
	Event, Name, ID, Path string
	Size                  int64
	Owner                 string // offer, link or pin; empty for a share
	Scope                 struct {
		To      string
		LANOnly bool `json:"lan_only"`
	}
	First  []row                   // the shares of a device that lan lists
	Inside struct{ Folder string } // the share in which find has found a file
}

func readRows(screen string) (rows []row) {
	for line := range strings.Lines(screen) {
		var r row
		if json.Unmarshal([]byte(line), &r) == nil && r.Name != "" {
			rows = append(rows, r)
		}
	}
	return rows
}

// splitJoinLine returns the address in the line of a bootstrap peer, and the key of a closed network.
func splitJoinLine(line string) (address, key string) {
	m := joinPattern.FindStringSubmatch(line)
	return m[1], m[2]
}
