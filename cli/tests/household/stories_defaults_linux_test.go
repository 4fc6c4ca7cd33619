package household

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// guardedAdd is a situation in which add asks before it loosens a restriction.
type guardedAdd struct {
	prepare  func(w *world, ann, bob *device)
	args     string
	question string
	exit     int    // after Enter, and in a script
	remedy   string // in the line of a script
	secret   string // what a stranger would type for the guarded file
	public   string // the same for a file that must be shared; may be empty

	// The API and the page take one typed path, so they have no question about several.
	path    string // empty for these questions
	apiKind string // of the refusal of a program; empty: it gets a warning
	askKind string // of the refusal on which the page asks
}

var guardedAdds = map[string]guardedAdd{
	"a wildcard beside a .p2pignore": {
		prepare: func(w *world, ann, _ *device) { w.saveFile(ann, "pics/.p2pignore", "*.raw\n") },
		args:    "pics/2025/beach.jpg pics/2025/beach.raw", question: `Include it all the same\? \[y/N\]`,
		remedy: "name it alone", secret: "beach.raw", public: "beach.jpg",
	},
	"a wildcard that has only ignored files": {
		prepare: func(w *world, ann, _ *device) { w.saveFile(ann, "pics/.p2pignore", "*.raw\n") },
		args:    "pics/2025/best.raw pics/2025/beach.raw", question: `Include them all the same\? \[y/N\]`,
		exit: exitRefused, remedy: "name it alone", secret: "beach.raw",
	},
	"an unquoted --exclude": {
		prepare: func(*world, *device, *device) {},
		args:    "pics --exclude pics/2025/beach.raw pics/2025/best.raw", question: `Include them all the same\? \[y/N\]`,
		remedy: "name it alone", secret: "best.raw", public: "pics",
	},
	"a wildcard beside a private download": {
		prepare: func(w *world, ann, bob *device) { w.sendPayslip(bob, ann) },
		args:    "pics/cover.jpg pics/payslip.pdf", question: `with you only.\nKeep that\? \[Y/n\]`,
		remedy: "--drop-restrictions", secret: "payslip.pdf", public: "cover.jpg",
	},
	"a private download": {
		prepare: func(w *world, ann, bob *device) { w.sendPayslip(bob, ann) },
		args:    "pics/payslip.pdf", question: `with you only.\nKeep that\? \[Y/n\]`,
		exit: exitRefused, remedy: "--drop-restrictions", secret: "payslip.pdf",
		path: "pics/payslip.pdf", apiKind: control.KindStaysPrivate, askKind: control.KindDropsRestrictions,
	},
	"a restricted file": {
		prepare: func(w *world, ann, bob *device) { w.expect(ann, exitDone, "add pics/cover.jpg --to "+bob.id) },
		args:    "pics/cover.jpg", question: `Keep that\? \[Y/n\]`,
		remedy: "--drop-restrictions", secret: "cover.jpg",
		path: "pics/cover.jpg", askKind: control.KindDropsRestrictions,
	},
	"a part of a restricted folder": {
		prepare: func(w *world, ann, bob *device) { w.expect(ann, exitDone, "add pics --to "+bob.id) },
		args:    "pics/2025", question: `Keep that\? \[Y/n\]`,
		remedy: "--drop-restrictions", secret: "2025",
		path: "pics/2025", askKind: control.KindDropsRestrictions,
	},
	"the --exclude of an ended share": {
		prepare: func(w *world, ann, _ *device) {
			w.expect(ann, exitDone, "add pics --exclude private")
			w.expect(ann, exitDone, "rm pics")
		},
		args: "pics", question: `without private.\nKeep that\? \[Y/n\]`,
		remedy: "--drop-restrictions", secret: "pics/2025/private/scan.jpg", public: "pics/cover.jpg",
		path: "pics", askKind: control.KindDropsRestrictions,
	},
	"a share of another network": {
		prepare: func(w *world, ann, _ *device) {
			w.expect(ann, exitDone, "add pics")
			w.carryTo(w.cafe, ann)
		},
		args: "pics", question: `on this network too\? \[y/N\]`,
		exit: exitRefused, remedy: `p2pshare add \S*pics --extend here`, secret: "pics",
		path: "pics", apiKind: control.KindNotServedHere, askKind: control.KindNotServedHere,
	},
}

func (w *world) sendPayslip(from, to *device) {
	w.expect(to, exitDone, "get "+w.sendAndShow(from, w.saveFile(from, "payslip.pdf", "pay"), "sends")+" -o pics/")
}

// addByAPI returns the kind of the refusal, and the warnings with its hint.
func (w *world) addByAPI(d *device, path string, terms control.AddTerms) (kind, told string) {
	client, err := control.ConnectOn(w.t.Context(), d.machine, d.getenv("P2PSHARE_HOME"), false)
	w.must(err)
	defer client.Close()

	_, err = client.Add(w.t.Context(), control.AddRequest{Path: filepath.Join(d.dir, path), AddTerms: terms}, func(e api.Event) {
		if warning, ok := e.(*api.Warning); ok {
			told += warning.Message + "\n"
		}
	})
	if err != nil {
		return fault.Of(err).Kind, told + fault.Of(err).Hint
	}
	return "", told
}

// TestEveryWayGetsTheAnswerOfEnter has a row for each question of add that guards a restriction, and a column for each way to add.
func TestEveryWayGetsTheAnswerOfEnter(t *testing.T) {
	script := func(flag string) func(*world, *device, guardedAdd) {
		return func(w *world, ann *device, q guardedAdd) { w.expect(ann, q.exit, "add "+q.args+flag, q.remedy) }
	}
	ways := map[string]func(w *world, ann *device, q guardedAdd){
		"terminal": func(w *world, ann *device, q guardedAdd) { w.answerOnce(ann, "add "+q.args, q.question, "", q.exit) },
		"script":   script(""),
		"quiet":    script(" -q"),
		"json":     script(" --json"),
		"API": func(w *world, ann *device, q guardedAdd) {
			kind, told := w.addByAPI(ann, q.path, control.AddTerms{})
			namesField := strings.Contains(told, "drop_restrictions") || strings.Contains(told, "extend_here")
			if kind != q.apiKind || !namesField {
				w.t.Errorf("the API answers %q and %q, want %q and the field for the other answer", kind, told, q.apiKind)
			}
		},
		"page": func(w *world, ann *device, q guardedAdd) {
			terms := control.AddTerms{IfRestricted: control.RefuseIfRestricted, RefuseTakenName: true}
			if kind, _ := w.addByAPI(ann, q.path, terms); kind != q.askKind {
				w.t.Errorf("the request of the page gets %q, want %q", kind, q.askKind)
			}
		},
	}

	for name, q := range guardedAdds {
		for way, add := range ways {
			if q.path == "" && (way == "API" || way == "page") {
				continue
			}
			t.Run(name+"/"+way, func(t *testing.T) {
				tellStory(t, func(w *world) {
					ann, bob := w.addServer("ann"), w.addServer("bob")
					w.savePictures(ann)
					q.prepare(w, ann, bob)
					add(w, ann, q)

					eve := w.addDevice("eve", ann.place)
					w.expect(eve, exitNotFound, "get "+q.secret)
					if q.public != "" && way != "page" {
						w.expect(eve, exitDone, "get "+q.public)
					}
				})
			})
		}
	}
}

func TestNamedPathsOfAJobAreShared(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		for _, name := range []string{"build/a", "build/b", "build/c.tmp", "node_modules/x", "README"} {
			w.saveFile(ann, "project/"+name, name)
		}
		w.saveFile(ann, "project/.p2pignore", "build/\n*.tmp\n")

		w.refute(w.expect(ann, exitDone, "add project/build/a project/build/b"), "left out")
		w.expect(ann, exitDone, "add project/build/a project/build/c.tmp", `left out 1 path, because a .p2pignore file covers .*c.tmp`)
		w.expect(ann, exitDone, "add project/build", `left out by .*project/.p2pignore: c.tmp`)
		w.expectDownload(bob, "build", "build/a", "build/b")

		w.expect(ann, exitDone, "add project project/README --exclude project/node_modules", "added +README")
		w.expect(ann, exitDone, "add --exclude project/node_modules project project/README", "added +README")

		w.savePictures(ann)
		w.expect(ann, exitDone, "add project --exclude pics/2025/beach.raw pics/2025/best.raw", "--exclude may be meant for .*best.raw")
	})
}

func TestShareUntilCtrlCEndsThere(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addDevice("ann", w.home), w.addDevice("bob", w.home)
		w.savePictures(ann)
		w.expect(ann, exitDone, "add --exit "+w.saveFile(ann, "later.txt", "later"))
		w.expect(ann, exitDone, "add --exit "+w.saveFile(ann, "again.txt", "again"))

		for _, args := range []string{"pics --watch", "again.txt"} {
			adding := w.launch(ann, "add "+args)
			w.awaitText(adding, "until Ctrl-C")
			adding.pressCtrlC()
		}
		running := w.launch(ann, "add "+w.saveFile(ann, "running.txt", "running"))
		w.awaitText(running, "until Ctrl-C")
		w.launchDaemon(ann)
		w.awaitText(running, "a daemon starts, and continues this; it shares the files until p2pshare rm")

		ann.switchOff()
		w.carryTo(w.home, ann)
		w.launchDaemon(ann)
		for _, name := range []string{"later.txt", "again.txt", "running.txt"} {
			w.expect(bob, exitDone, "get "+name)
		}
		w.expect(bob, exitNotFound, "get pics")

		w.saveFile(ann, "pics/new.jpg", "new")
		time.Sleep(11 * time.Minute)
		w.refute(w.expect(ann, exitDone, "ls --json", `"name":"pics".*"files":5`), `"watch"`)
	})
}

func TestShareForLaterStaysOnItsNetwork(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addDevice("ann", w.home)
		w.expect(ann, exitDone, "add --exit "+w.saveFile(ann, "a.txt", "a")+" "+w.saveFile(ann, "b.txt", "b"))
		w.carryTo(w.cafe, ann)
		w.expect(ann, exitRefused, "add --exit a.txt --drop-restrictions", "--extend here")

		w.launchDaemon(ann)
		eve := w.addDevice("eve", w.cafe)
		w.expect(eve, exitNotFound, "get a.txt")
		w.expect(ann, exitDone, "add a.txt --extend here")
		w.expect(eve, exitDone, "get a.txt")
		w.expect(eve, exitNotFound, "get b.txt")
	})
}

func TestEndedRulesBindSharesButNoCopies(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addDevice("ann", w.home), w.addServer("bob")
		w.savePictures(ann)
		w.saveFile(ann, ".p2pignore", "best.raw\n")
		adding := w.launch(ann, "add pics --exclude private")
		w.awaitText(adding, "until Ctrl-C")
		adding.pressCtrlC()

		w.launchDaemon(ann)
		w.expectDownload(bob, w.sendAndShow(ann, "pics/2025", "sends"), "2025/beach.jpg", "2025/beach.raw", "2025/best.raw", "2025/private/scan.jpg")
		w.expect(ann, exitDone, "add pics/2025")
		w.expectDownload(bob, "2025", "2025/beach.jpg", "2025/beach.raw")
		w.expectDownload(bob, w.sendAndShow(ann, "pics/2025", "sends"), "2025/beach.jpg", "2025/beach.raw", "2025/private/scan.jpg")
	})
}

func TestPathsInAnIgnoreFile(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.savePictures(ann)
		rules := filepath.Join(ann.dir, "pics", ".p2pignore")

		for line, instead := range map[string]string{`2025\beach.raw`: "2025/beach.raw", `2025\*.raw`: `2025/\*.raw`, `.\2025\`: "/2025/"} {
			w.must(os.WriteFile(rules, []byte(line+"\r\n"), 0o644))
			w.expect(ann, 1, "add pics", `.p2pignore:1: .*write `+instead+" instead")
		}

		w.must(os.WriteFile(rules, []byte("./2025/\n\\#notes\nmy\\ file\n"), 0o644))
		w.expect(ann, exitDone, "add pics")
		w.expectDownload(bob, "pics", "pics/cover.jpg")
	})
}

func TestRestrictingFlagIsObeyedOrRefused(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addDevice("ann", w.home), w.addDevice("bob", w.home)
		w.awaitText(w.launch(ann, "daemon --no-dht"), "^ready")
		w.saveFile(ann, "a.txt", "a")

		w.expect(ann, exitUsage, "add a.txt --no-lan", "would not obey --no-lan", "--unlisted .* --to")
		w.expect(ann, exitUsage, "get b.txt --no-relay", "would not obey --no-relay")
		w.expect(bob, exitNotFound, "get a.txt")

		w.expect(ann, exitDone, "add a.txt --no-dht --max-up 10M")
		w.expect(bob, exitDone, "get a.txt")
	})
}

func TestSeedersDropAFolderThatHasLostAFileToARule(t *testing.T) {
	for name, restrict := range map[string]func(w *world, ann, bob *device){
		"its own audience": func(w *world, ann, bob *device) { w.expect(ann, exitDone, "add pics/cover.jpg --to "+bob.id) },
		"--exclude":        func(w *world, ann, _ *device) { w.expect(ann, exitDone, "add pics --exclude cover.jpg") },
		"a later line":     func(w *world, ann, _ *device) { w.saveFile(ann, "pics/.p2pignore", "cover.jpg\n") },
	} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				synclab.SilenceNotifications(w.t)
				ann, bob := w.addServer("ann"), w.addServer("bob")
				w.savePictures(ann)
				w.expect(ann, exitDone, "add pics --watch")
				w.expect(bob, exitDone, "get pics")

				restrict(w, ann, bob)
				time.Sleep(11 * time.Minute)
				w.refute(w.expect(bob, exitDone, "ls -v"), "pics")
				w.expectText(bob, "pics/cover.jpg", "cover.jpg")
			})
		})
	}
}

func TestPartEndsWithItsFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addDevice("bob", w.home)
		w.savePictures(ann)
		w.expect(ann, exitDone, "add pics --expire 1m")
		w.expect(ann, exitDone, "add pics/2025", "2025 stays shared until")

		time.Sleep(2 * time.Minute)
		w.expect(bob, exitNotFound, "get 2025")
		w.expect(ann, exitDone, "add pics/2025")
		w.expect(bob, exitDone, "get 2025")
	})
}

func TestEndedRulesFollowTheirFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.savePictures(ann)
		w.expect(ann, exitDone, "add pics --exclude pics/2025/private --exclude *.raw")
		w.expect(ann, exitDone, "rm pics")
		w.moveFile(ann, "pics", "album")

		w.expect(ann, exitDone, "add album", "stays shared without")
		w.expectDownload(bob, "album", "album/2025/beach.jpg", "album/cover.jpg")
		w.expect(ann, exitDone, "add album --drop-restrictions", "5 files")
		w.expect(ann, exitDone, "rm album")
		w.expect(ann, exitDone, "add album", "5 files")
	})
}

func TestLANOnlyMeansOneNetworkForPartsAndAfterRm(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.savePictures(ann)
		w.expect(ann, exitDone, "add pics --lan-only")
		w.carryTo(w.cafe, ann)

		w.expect(ann, exitRefused, "add pics/2025", "--extend here")
		w.expect(ann, exitDone, "rm pics")
		w.expect(ann, exitRefused, "add pics", "--extend here")
		w.expect(ann, exitDone, "add pics --extend here")
		w.expect(w.addDevice("eve", w.cafe), exitDone, "get pics")
	})
}
