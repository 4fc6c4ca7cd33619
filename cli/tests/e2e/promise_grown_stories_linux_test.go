package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// shortOf returns the first digits of the content ID that a command has printed.
func shortOf(a answer) string { return fmt.Sprintf("%.8s", strings.TrimPrefix(a.field("id"), "b3:")) }

// storiesOfShares are the stories of TestGrownDeviceActsLikeANewOne about add and get, and the commands around them.
var storiesOfShares = []story{
	{"a folder arrives with its modes and links", early | restarted, func(s *telling, ann, bob, cat *actor) func() {
		ann.writeWithMode("tools%/run.sh", "a program %", 0o755)
		ann.writeWithMode("tools%/key", "a key %", 0o600)
		ann.link("tools%/start", "run.sh")
		ann.must("add tools%")
		return func() {
			bob.try("get ann/tools%")
			cat.try("get tools%")
		}
	}},
	{"a name looks like a code", early, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("album%/a.jpg", "a photo %")
		ann.must("add album% --name", "family photo album")
		return func() { bob.try("get -o album", "ann/family photo album") }
	}},
	{"short IDs", early, func(s *telling, ann, bob, cat *actor) func() {
		ann.write("talk%.mp4", "a talk %")
		short := shortOf(ann.must("add talk%.mp4"))
		return func() {
			bob.try("get -o by-id", short)
			cat.try("get -o by-name-and-id", "talk%.mp4#"+short)
			ann.try("verify", short)
			ann.try("rm", short)
		}
	}},
	{"find among many with the same words", early, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("papers%/annual report %.txt", "Ann's report %")
		bob.write("annual report % of Bob.txt", "Bob's report %")
		ann.must("add papers%")
		bob.must("add", "annual report % of Bob.txt")
		return func() {
			ann.find("annual report %")
			bob.find("annual report %")
		}
	}},
	{"ls and verify see an edit in a large folder", late, func(s *telling, ann, _, _ *actor) func() {
		ann.fill("scans%")
		ann.write("scans%/z%.txt", "the last file")
		ann.must("add scans%")
		return func() {
			ann.write("scans%/z%.txt", "the last file, edited")
			ann.list("ls", "name", "state", "problem_count")
			ann.try("verify scans%")
		}
	}},
	{"one program out of a large folder", early, func(s *telling, ann, bob, _ *actor) func() {
		ann.writeWithMode("../archive/z%.sh", "a program %", 0o755)
		return func() {
			ann.must("add ../archive")
			bob.try("get ann/archive/z%.sh")
			bob.try("get ann/archive --include z%.sh -o part")
			bob.find("z%")
		}
	}},
	{"ls of an own share", restarted, func(s *telling, ann, _, _ *actor) func() {
		ann.write("own%/a%.txt", "a file %")
		ann.must("add own%")
		return func() { ann.list("ls own%", "path") }
	}},
	{"rm ends one share", early, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("gone%/same.txt", "in both %")
		ann.write("gone%/only.txt", "in one %")
		ann.write("stays%/same.txt", "in both %")
		ann.must("add gone% stays%")
		return func() {
			ann.try("rm gone%")
			bob.try("get ann/gone%")
			bob.try("get ann/stays%")
		}
	}},
	{"a blocked file", restarted, func(s *telling, ann, bob, _ *actor) func() {
		bob.write("spam%.txt", "spam %")
		id := bob.must("add spam%.txt").field("id")
		ann.must("block", id)
		return func() {
			ann.try("get bob/spam%.txt -o blocked")
			ann.try("unblock", id)
			ann.try("get bob/spam%.txt -o unblocked")
		}
	}},
	{"a blocked device", late, func(s *telling, ann, _, cat *actor) func() {
		ann.write("open%.txt", "for everybody %")
		ann.must("add open%.txt")
		return func() {
			ann.must("block", cat.id)
			s.note("cat gets it while blocked: %t", cat.run("get ann/open%.txt -o blocked --timeout 2s").code == 0)
			ann.must("unblock", cat.id)
			s.await("the end of the block", func() bool { return cat.run("get ann/open%.txt").code == 0 })
		}
	}},
	{"get --force spares own shares", early | late, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("plain%/thesis", "her only copy %")
		ann.write("disk/linked%/thesis", "her other only copy %")
		ann.link("linked%", "disk/linked%")
		ann.must("add plain% linked%")
		bob.write("thesis%", "Bob's thesis %")
		bob.must("add thesis%")
		return func() {
			ann.try("get bob/thesis% --force -o plain%/thesis")
			ann.try("get bob/thesis% --force -o disk/linked%/thesis")
		}
	}},
	{"a second get updates a copy", early | restarted, func(s *telling, ann, bob, _ *actor) func() {
		bob.write("notes%/his.txt", "his first %")
		bob.write("notes%/hers.txt", "her first %")
		bob.must("add notes%")
		ann.must("get bob/notes%")
		return func() {
			ann.write("notes%/hers.txt", "her edit %")
			bob.write("notes%/his.txt", "his second %")
			bob.must("add notes%")
			ann.try("get bob/notes%")
		}
	}},
	{"a name stays with its publisher", restarted, func(s *telling, ann, bob, cat *actor) func() {
		bob.write("song%.mp3", "Bob's song %")
		bob.must("add song%.mp3")
		ann.must("get song%.mp3 -o first")
		return func() {
			cat.write("song%.mp3", "Cat's song %")
			cat.must("add song%.mp3")
			ann.try("get song%.mp3 -o second")
		}
	}},
	{"a download is seeded", early, func(s *telling, ann, bob, cat *actor) func() {
		bob.write("film%.mkv", "a film %")
		id := bob.must("add film%.mkv").field("id")
		ann.must("get bob/film%.mkv")
		bob.must("rm film%.mkv")
		return func() { cat.try("get -o film", id) }
	}},
	{"a private folder with the name and the logo of many", early | late, func(s *telling, ann, bob, cat *actor) func() {
		ann.write("invoice/logo.png", s.takeLogo())
		ann.write("invoice/sum.txt", "Bob's sum %")
		ann.must("add --to bob invoice")
		return func() {
			bob.try("get ann/invoice")
			cat.try("get ann/invoice")
		}
	}},
	{"a folder with a file that many private downloads have", late, func(s *telling, ann, _, cat *actor) func() {
		ann.write("form%/stamp.png", stamp)
		ann.write("form%/form.txt", "a form %")
		ann.must("add form% --to", cat.id)
		return func() { cat.try("get ann/form%") }
	}},
	{"a restriction outlives rm", early | restarted, func(s *telling, ann, _, cat *actor) func() {
		ann.write("papers%/tax.pdf", "her taxes %")
		ann.write("papers%/poem.txt", "a poem %")
		ann.must("add --to bob papers%/tax.pdf --name tax%.pdf")
		ann.must("rm papers%/tax.pdf")
		return func() {
			ann.try("add papers%")
			cat.try("get ann/papers%")
		}
	}},
	{"a large private download stays out of its parent", late, func(s *telling, ann, bob, cat *actor) func() {
		bob.fill("work%")
		bob.write("work%/z.txt", "private %")
		bob.must("add --to ann work%")
		ann.write("docs%/hello.txt", "public %")
		ann.must("get bob/work% -o docs%/work")
		return func() {
			ann.try("rm docs%/work")
			ann.try("add docs%")
			cat.try("get ann/docs%")
		}
	}},
	{"a restriction reaches a folder that was shared first", early, func(s *telling, ann, bob, cat *actor) func() {
		ann.write("desk%/diary%.txt", "her diary %")
		ann.write("desk%/poem.txt", "a poem %")
		ann.must("add desk%")
		return func() {
			id := ann.must("add --to bob desk%/diary%.txt").field("id")
			cat.try("get ann/desk%")
			cat.try("get -o by-id", id)
			bob.try("get ann/diary%.txt")
		}
	}},
	{"an exclusion holds around many inner shares", restarted, func(s *telling, ann, _, cat *actor) func() {
		var add []string
		s.often(120, func(i int) {
			s.office.write(&ann.workplace, ann.path(fmt.Sprintf("pics%%/many/%d/a.jpg", i)), fmt.Sprint(s.mark, i))
			add = append(add, fmt.Sprint("pics%/many/", i))
		})
		ann.must("add --unlisted", add...)
		ann.write("pics%/z%/private/me.jpg", "private %")
		ann.write("pics%/z%/view.jpg", "a view %")
		ann.must("add pics%/z% --exclude private")
		return func() {
			ann.try("add pics%")
			cat.try("get ann/pics% --path z%")
			ann.remove("pics%/many")
		}
	}},
	{"a replaced watch does not take its name back", early, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("old/plan.txt", "the old plan %")
		ann.write("other%.txt", "before %")
		ann.must("add --watch --to bob old/plan.txt other%.txt")
		return func() {
			ann.write("new/plan.txt", "the new plan %")
			ann.must("add --to bob new/plan.txt")
			ann.write("old/plan.txt", "the old plan, edited %")
			ann.write("other%.txt", "after %")
			s.await("the later edit", func() bool { // by then, a watch would have published the earlier one
				bob.run("get ann/other%.txt --force")
				return strings.Contains(describeFile(bob.path("other%.txt")), "after")
			})
			bob.try("get ann/plan.txt")
		}
	}},
}

// storiesOfOtherWays are the stories about send, links, follow and sync.
var storiesOfOtherWays = []story{
	{"a code works once", early | late, func(s *telling, ann, bob, cat *actor) func() {
		ann.write("offer%/logo.png", s.takeLogo())
		ann.writeWithMode("offer%/text.txt", "an offer %", 0o600)
		code := ann.must("send offer% --background").field("code")
		return func() {
			bob.must("get", code)
			s.note("cat gets it too: %t", cat.run("get --timeout 1s", code).code == 0)
		}
	}},
	{"a code outlives a restart", restarted, func(s *telling, ann, _, cat *actor) func() {
		ann.write("letter%.txt", "a letter %")
		code := ann.must("send letter%.txt --background").field("code")
		return func() { cat.try("get", code) }
	}},
	{"a received file stays private", early, func(s *telling, ann, bob, cat *actor) func() {
		bob.write("secret%.txt", "for Ann alone %")
		ann.write("inbox%/poem.txt", "a poem %")
		ann.must("get -o inbox%/secret.txt", bob.must("send secret%.txt --background").field("code"))
		return func() {
			ann.try("add inbox%")
			cat.try("get ann/inbox%")
		}
	}},
	{"a link for a browser", early | late | attended, func(s *telling, ann, _, cat *actor) func() {
		ann.write("site%/logo.png", s.takeLogo())
		ann.write("site%/page.html", "a page %")
		ann.write("site%/draft.html", "a draft %")
		ann.must("add --unlisted site% --exclude draft.html")
		serving := ann.Start(s.t, ann.args("serve-link site%", nil)...)
		link := serving.Await(s.t, "a link", lab.OfKind("serving")).Text("url")
		return func() {
			cat.browse(link)
			serving.End(s.t, os.Interrupt)
		}
	}},
	{"Bob follows a watched folder", early | restarted, func(s *telling, ann, bob, _ *actor) func() {
		for _, file := range []string{"a", "b", "c", "d"} {
			ann.write("news%/"+file, file+" %")
		}
		logo := s.takeLogo()
		ann.must("add --watch news%")
		bob.must("follow ann/news% copy")
		bob.awaitText("copy/d", "d %")
		return func() {
			ann.remove("news%/a")
			ann.write("news%/logo.png", logo)
			ann.writeWithMode("news%/b", "b, edited %", 0o755)
			bob.awaitGone("copy/a")
			bob.awaitText("copy/logo.png", logo)
			bob.awaitText("copy/b", "b, edited %")
			bob.try("follow --stop copy")
		}
	}},
	{"Ann follows, and keeps her edit", restarted, func(s *telling, ann, bob, _ *actor) func() {
		bob.write("plans%/plan.txt", "first %")
		bob.must("add plans%")
		ann.must("follow bob/plans% copy")
		ann.awaitText("copy/plan.txt", "first %")
		return func() {
			ann.write("copy/plan.txt", "her edit %")
			bob.write("plans%/plan.txt", "his edit %")
			bob.write("plans%/z.txt", "new %")
			bob.must("add plans%")
			s.await("both files beside hers", func() bool {
				files, _ := filepath.Glob(ann.path("copy/*.txt")) // the pattern is valid
				return len(files) == 3
			})
			ann.try("follow --stop copy")
		}
	}},
	{"a synced folder", late | restarted, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("team%/a", "a %")
		ann.write("team%/b", "b %")
		logo := s.takeLogo()
		bob.must("sync", ann.must("sync team%").field("code"), "team%")
		bob.awaitText("team%/a", "a %")
		bob.awaitText("team%/b", "b %")
		return func() {
			ann.write("team%/logo.png", logo)
			bob.writeWithMode("team%/b", "b, edited %", 0o755)
			bob.awaitText("team%/logo.png", logo)
			ann.awaitText("team%/b", "b, edited %")
			ann.try("sync --stop team%")
		}
	}},
}

// storiesOfPins are the stories about the group.
var storiesOfPins = []story{
	{"a pinned folder comes back", late | restarted, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("books%/logo.png", s.takeLogo())
		ann.writeWithMode("books%/count.sh", "a program %", 0o755)
		short := shortOf(ann.must("pin books% --wait"))
		return func() {
			ann.remove("books%")
			ann.try("get @office/books% -o back")
			bob.try("get -o by-id", short)
			bob.find("books%")
			ann.try("unpin books%")
			bob.try("get @office/books% -o unpinned")
		}
	}},
	{"a large encrypted pin", late, func(s *telling, ann, bob, _ *actor) func() {
		ann.fill("vault%")
		ann.writeWithMode("vault%/will.txt", "her will %", 0o600)
		return func() {
			ann.must("pin vault% --sealed --wait --recovery-file ../recovery.txt")
			ann.remove("vault%")
			ann.try("get @office/vault% -o back")
			bob.try("get @office/vault%")
		}
	}},
	{"an encrypted pin for a reader", restarted, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("will%.txt", "her will %")
		ann.must("pin will%.txt --sealed --reader bob --wait --recovery-file ../recovery.txt")
		return func() {
			bob.try("get @office/will%.txt")
		}
	}},
	{"a reader of the group", early | restarted, func(s *telling, ann, _, _ *actor) func() {
		ann.write("rules%.txt", "the rules %")
		ann.must("pin rules%.txt --wait")
		return func() {
			dan := s.actor(s.office.dan)
			dan.list("pins", "name")
			dan.try("get @office/rules%.txt")
		}
	}},
	{"the first and the last of many versions", restarted, func(s *telling, _, bob, _ *actor) func() {
		return func() {
			bob.try("get @office/nightly -o last")
			bob.try("get -o first", "@office/nightly#"+strings.TrimPrefix(s.office.firstNightly, "b3:")[:8])
		}
	}},
	{"unpin of a long history that another has begun", early, func(s *telling, ann, bob, _ *actor) func() {
		ann.write("photos%/wedding.jpg", "the wedding %")
		first := ann.must("pin photos% --wait").field("id")
		ann.remove("photos%")
		ann.write("photos%/holiday.jpg", "a holiday %")
		ann.must("pin photos% --replace --wait")
		return func() {
			s.often(17, func(i int) {
				bob.write("photos%/cat.jpg", fmt.Sprint("a cat % ", i))
				bob.must("pin photos% --replace")
			})
			bob.must("pin photos% --wait")
			bob.decline("unpin photos%")
			isHerFirst := func(e lab.Event) bool { return e.Text("id") == first }
			s.note("her first version stays: %t", slices.ContainsFunc(ann.run("pins").events, isHerFirst))
			bob.remove("photos%")
		}
	}},
	{"replace and unpin of a long history of one's own", late, func(s *telling, ann, _, _ *actor) func() {
		ann.write("backup%", "the first backup %")
		ann.must("pin backup% --wait")
		s.often(18, func(i int) {
			ann.write("backup%", fmt.Sprint("a backup % ", i))
			ann.must("pin backup% --replace")
		})
		return func() {
			ann.write("backup%", "the last backup %")
			ann.decline("pin backup% --replace --wait")
			ann.list("pins", "name")
			ann.decline("unpin backup%")
			ann.remove("backup%")
		}
	}},
	{"renewals keep another's pin", early, func(s *telling, ann, bob, _ *actor) func() {
		bob.write("contract%", "a contract %")
		ann.write("contract%", "a contract %")
		bob.must("pin contract% --wait")
		return func() {
			s.often(18, func(i int) {
				ann.touch("contract%", i)
				ann.must("pin contract% --replace")
			})
			ann.write("contract%", "another contract %")
			ann.try("pin contract% --replace --wait")
			names := slices.DeleteFunc(ann.must("pins").events, func(e lab.Event) bool { return !strings.Contains(e.Text("name"), s.mark) })
			s.note("the contracts have %d names", len(names))
		}
	}},
	{"files that began as one template", late, func(s *telling, ann, _, _ *actor) func() {
		var sheets []string
		s.often(20, func(i int) { sheets = append(sheets, fmt.Sprint("sheets/%-", i)) })
		for _, sheet := range sheets {
			ann.write(sheet, "a template %")
		}
		template := ann.typing(sheets).must("pin - --wait").field("id")
		return func() {
			for _, sheet := range sheets {
				ann.write(sheet, "an edit of "+sheet)
			}
			ann.typing(sheets).must("pin - --replace --wait")
			lacksFirst := func(sheet string) bool { return !ann.keeps(strings.TrimPrefix(sheet, "sheets/"), template) }
			s.note("a name lacks its first version: %t", slices.ContainsFunc(sheets, lacksFirst))
			ann.remove("sheets")
		}
	}},
}

// keeps reports whether the group lists a version of a name, and is not about to delete it.
func (a *actor) keeps(name, id string) bool {
	return slices.ContainsFunc(a.run("pins", name).events, func(e lab.Event) bool { return e.Text("id") == id && e["leaving"] == nil })
}
