package help

import (
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/p2pshare/p2pshare/cli/manual"
)

// TestPagesHaveNoOtherMarkdown fails if a page of the manual uses Markdown that renderPage can't read.
func TestPagesHaveNoOtherMarkdown(t *testing.T) {
	code := regexp.MustCompile("(?m)`[^`]*`|^  .*$")
	markup := regexp.MustCompile(`(?m)\]\(|\]\[|\*\*|^(>|\* |\+ |\||<).*|\s_\w+_\s`)
	for _, topic := range manual.Topics() {
		page, _ := manual.Page(topic)
		if found := markup.FindString(code.ReplaceAllString(renderPage(page, 10_000), "")); found != "" {
			t.Errorf("%s.md: the text for terminals has the markup %q", topic, found)
		}
	}
}

func TestRenderPage(t *testing.T) {
	const page = "# A `page`\n\n![QR code](code.png)\n\nOne **bold** line\nand [another](names.md#trust), [a site](https://example.org), [a file](../cli.go).\n\n" +
		"```console\n$ p2pshare ls   # a line that is much longer than the page, and stays as it is\n\n  *not a list*\n```\n\n" +
		"- first, which is long enough for two lines\n- second\n  1. inner\n  2. `p2pshare help` \\* A &amp; B\n\n" +
		"| a | meaning |\n|---|---|\n| `x\\|y` | a cell that must be wrapped in forty columns |\n| 1. | - |\n\n" +
		"| command | what it does | and when it does that |\n|---|---|---|\n| `p2pshare add` | shares a file | until it ends |\n| rm | | at once |\n"
	const want = `A ` + "`page`" + `
========

One bold line and another
(p2pshare help names), a site
(https://example.org), a file.

  $ p2pshare ls   # a line that is much longer than the page, and stays as it is

    *not a list*

- first, which is long enough for two
  lines
- second
  1. inner
  2. ` + "`p2pshare help`" + ` * A & B

a      meaning
-----  ---------------------------------
` + "`x|y`" + `  a cell that must be wrapped in
       forty columns
1.     -

` + "`p2pshare add`" + `
  what it does: shares a file
  and when it does that: until it ends

rm
  and when it does that: at once
`
	if diff := cmp.Diff(want, renderPage(page, 40)); diff != "" {
		t.Errorf("renderPage (-want +got):\n%s", diff)
	}
}
