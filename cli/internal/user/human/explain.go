package human

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// distanceDigits is how many of the 64 hexadecimal digits of a distance are shown. They tell apart the peers of the largest DHT.
const distanceDigits = 8

// lookupStepText returns the output of get --explain for a step of the search for a name, or "" if e is none.
func lookupStepText(e *api.Source) string {
	switch {
	case e.Source == report.SourceNameKey:
		return "key: " + share.Escape(e.Key)
	case e.Source == report.SourceDHTPeer:
		return dhtQueryText(e)
	case e.Source == report.SourceManifest:
		return "signed JSON, with a valid signature of its publisher:\n" + indentJSON(e.Manifest)
	case e.Key == "":
		return ""
	case e.Source == "DHT":
		return "tried: DHT, " + Plural(e.Count, "provider record") + " for the key"
	}
	return "tried: " + e.Source + ", " + Plural(e.Count, "answer") + " to a multicast of the key"
}

func dhtQueryText(e *api.Source) string {
	result := "no answer before the search ended"
	if e.Answered {
		result = "it named " + Plural(e.Count, "other peer")
	}
	distance := share.Escape(e.Distance[:min(len(e.Distance), distanceDigits)])
	return fmt.Sprintf("  asked peer %s at distance %s…: %s", share.ShortPeer(e.Peer), distance, result)
}

// indentJSON returns untrusted JSON with one field in each line, safe for a terminal.
func indentJSON(text string) string {
	const indent = "  "
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), indent, indent) != nil {
		return indent + share.Escape(text)
	}
	lines := strings.Split(strings.TrimSpace(indented.String()), "\n")
	for i, line := range lines {
		parts := strings.Split(line, `\`) // JSON's own escapes stay as they are
		for j, part := range parts {
			parts[j] = share.Escape(part)
		}
		lines[i] = strings.Join(parts, `\`)
	}
	return indent + strings.Join(lines, "\n")
}
