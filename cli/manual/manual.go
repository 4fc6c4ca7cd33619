// Package manual contains the pages of the user manual, one Markdown file for each topic, and the details of single
// commands, one text file for each. Package cli shows them in the terminal.
package manual

import (
	"cmp"
	"embed"
	"strings"
)

//go:embed *.md details/*.txt
var files embed.FS

// Part is a part of the manual.
type Part struct {
	Title  string
	Topics []string // names of its pages
}

// Parts returns the parts of the manual.
func Parts() []Part {
	return []Part{
		{"Begin", strings.Fields("first-steps install")},
		{"Use", strings.Fields("sending sharing downloads following syncing syncing-undo web")},
		{"Connect", strings.Fields("networks own-network daemon privacy troubleshooting")},
		{"Groups", strings.Fields("groups recovery")},
		{"Look up", strings.Fields("reference speed names first-steps-fr")},
		{"For developers", strings.Fields(`developing testing embedding
			protocols protocols-discovery protocols-offers protocols-sync protocols-recipes protocols-swarm protocols-packs`)},
	}
}

// aliases maps other names of pages to their topics. Most are the names of pages that have become part of another one.
var aliases = map[string]string{
	"browser":       "web",
	"contact":       "names",
	"contacts":      "names",
	"drive":         "web",
	"gateway":       "web",
	"webdav":        "web",
	"tls-proxy":     "web",
	"activity":      "downloads",
	"history":       "downloads",
	"copies":        "groups",
	"replicas":      "groups",
	"desktop":       "daemon",
	"internet":      "networks",
	"local-network": "networks",
	"running":       "daemon",
	"searching":     "downloads",
	"security":      "privacy",
	"sending-fr":    "first-steps-fr",
}

// Topics returns the names of all pages.
func Topics() (topics []string) {
	for _, part := range Parts() {
		topics = append(topics, part.Topics...)
	}
	return topics
}

// Original returns the topic of the English page that a page is a translation of. For an English page, it returns
// topic.
func Original(topic string) string { return strings.TrimSuffix(topic, "-fr") }

// Page returns the Markdown text of a topic or of one of its aliases, or false if there is no such topic.
func Page(topic string) (string, bool) {
	text, err := files.ReadFile(cmp.Or(aliases[topic], topic) + ".md")
	return string(text), err == nil
}

// Title returns the heading in the first line of a page, without the "# ".
func Title(topic string) string {
	text, _ := Page(topic)
	line, _, _ := strings.Cut(text, "\n")
	return strings.TrimPrefix(line, "# ")
}

// Details returns the rules and limits of a command, such as "sync" or "group recover", that few users need. They are
// paragraphs of plain text. The result is empty if the command has none.
func Details(command string) string {
	text, _ := files.ReadFile("details/" + strings.ReplaceAll(command, " ", "-") + ".txt") // most commands have no file
	return strings.TrimSpace(string(text))
}
