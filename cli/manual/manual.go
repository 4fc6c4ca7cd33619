// Package manual contains the pages of the user manual, one Markdown file for each topic. Package cli shows
// them in the terminal.
package manual

import (
	"embed"
	"slices"
	"strings"
)

//go:embed *.md
var pages embed.FS

var topics = strings.Fields(`first-steps sending downloads syncing local-network internet privacy names searching
	browser running groups copies recovery reference speed embedding protocols protocols-discovery protocols-offers
	protocols-sync developing first-steps-fr sending-fr`)

// Topics returns the names of all pages, in the order of the README.
func Topics() []string { return slices.Clone(topics) }

// Original returns the topic of the English page that a page is a translation of. For an English page, it returns
// topic.
func Original(topic string) string { return strings.TrimSuffix(topic, "-fr") }

// Page returns the Markdown text of a topic, or false if there is no such topic.
func Page(topic string) (string, bool) {
	text, err := pages.ReadFile(topic + ".md")
	return string(text), err == nil
}

// Title returns the heading in the first line of a page, without the "# ".
func Title(topic string) string {
	text, _ := Page(topic)
	line, _, _ := strings.Cut(text, "\n")
	return strings.TrimPrefix(line, "# ")
}
