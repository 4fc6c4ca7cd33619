package download_test

import (
	"errors"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func (p person) publishFile(name, data string) {
	p.write(".", name+"="+data)
	p.addAgain(name)
}

func TestSingleFileIsReplacedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	ann, cat := startPerson(t), startPerson(t)
	cat.publishFile("scan", "cat")
	getFromAnn := func(bob person, in share.GetOptions) { bob.mustGet(ann, "scan", in) }

	for name, test := range map[string]struct {
		prepare      func(bob person, in share.GetOptions)
		isOldVersion bool
		afterForce   string
	}{
		"an untouched download": {getFromAnn, true, "scan=new"},
		"an edited download": {func(bob person, in share.GetOptions) {
			getFromAnn(bob, in)
			bob.write("in", "scan=bob")
		}, false, ".p2pshare-old/yours/scan=bob scan=new"},
		"of another publisher": {func(bob person, in share.GetOptions) { bob.mustGet(cat, "scan", in) }, false, "scan=new"},
		"an own file":          {func(bob person, _ share.GetOptions) { bob.write("in", "scan=bob") }, false, ".p2pshare-old/yours/scan=bob scan=new"},
		"an empty file":        {func(bob person, _ share.GetOptions) { bob.write("in", "scan=") }, false, "scan=new"},
	} {
		t.Run(name, func(t *testing.T) {
			bob := startPerson(t)
			in := share.GetOptions{Target: bob.path("in")}
			bob.must(os.Mkdir(in.Target, 0o755))
			ann.publishFile("scan", "older")
			test.prepare(bob, in)

			ann.publishFile("scan", "new")
			_, err := bob.get(ann, "scan", in)
			if taken, ok := errors.AsType[*share.ExistsError](err); !ok || taken.IsOldVersion != test.isOldVersion {
				t.Errorf("Get = %#v, want an ExistsError with IsOldVersion %t", err, test.isOldVersion)
			}

			in.Force = true
			bob.mustGet(ann, "scan", in)
			bob.mustHave("in", test.afterForce)
		})
	}
}

func TestForceSetsAsideADownloadedFileWhereItsFolderGoes(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	in := share.GetOptions{Target: bob.path("in")}
	bob.must(os.Mkdir(in.Target, 0o755))
	ann.publishFile("docs", "1")
	bob.mustGet(ann, "docs", in)
	bob.write("in", "docs=bob")

	ann.publish("new/docs", "index=2")
	if _, err := bob.get(ann, "docs", in); !errors.Is(err, share.ErrExists) {
		t.Errorf("Get = %v, want ErrExists", err)
	}

	in.Force = true
	checkNames(t, "SetAside", bob.mustGet(ann, "docs", in).SetAside, "docs")
	bob.mustHave("in", ".p2pshare-old/yours/docs=bob docs/index=2")
}
