package cpace

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/gtank/ristretto255"
)

// vectorsFile has the format of testvectors.json in github.com/cfrg/draft-irtf-cfrg-cpace. Set it to the path
// of that file to check this package against the draft.
var vectorsFile = flag.String("vectors", "testdata/vectors.json", "the test vectors, in the form of the draft's testvectors.json")

// Names of the suite's vectors in the file.
const (
	vectorsOf = "G_Coffee25519"
	pointsOf  = "G_Coffee25519_points"
)

func readVectors(t *testing.T, of string) func(key string) []byte {
	t.Helper()
	data, err := os.ReadFile(*vectorsFile)
	var groups map[string]map[string]any
	if err == nil {
		err = json.Unmarshal(data, &groups)
	}
	if err != nil {
		t.Fatal(err)
	}
	return func(key string) []byte {
		text, _ := groups[of][key].(string)
		b, err := hex.DecodeString(text)
		if err != nil || len(b) == 0 {
			t.Fatalf("%s: %s: no value of %s (%v)", *vectorsFile, of, key, err)
		}
		return b
	}
}

func TestVectors(t *testing.T) {
	v := readVectors(t, vectorsOf)
	in := Inputs{Password: v("PRS"), Channel: v("CI"), Session: v("sid"), Initiator: v("ADa"), Responder: v("ADb")}
	check := func(what string, got, want []byte) {
		t.Helper()
		if !bytes.Equal(got, want) {
			t.Errorf("%s = %x, want %x", what, got, want)
		}
	}
	check("generator", calculateGenerator(in).Encode(nil), v("g"))
	a, err := Initiate(in, bytes.NewReader(v("ya")))
	if err != nil {
		t.Fatal(err)
	}
	b, err := Respond(in, bytes.NewReader(v("yb")))
	if err != nil {
		t.Fatal(err)
	}
	check("initiator's share", a.Share(), v("Ya"))
	check("responder's share", b.Share(), v("Yb"))
	keysA, errA := a.Finish(b.Share())
	keysB, errB := b.Finish(a.Share())
	if errA != nil || errB != nil {
		t.Fatal(errA, errB)
	}
	check("initiator's key", keysA.Session[:], v("ISK_IR"))
	check("responder's key", keysB.Session[:], v("ISK_IR"))
	if !keysA.Confirms(keysB.Confirmation()) || !keysB.Confirms(keysA.Confirmation()) {
		t.Error("two parties with one key do not confirm each other")
	}
}

func TestFinishRefusesInvalidShares(t *testing.T) {
	v := readVectors(t, pointsOf)
	x, err := Initiate(Inputs{Password: []byte("guitar-river-lamp")}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	good := ristretto255.NewElement().Base().Encode(nil)
	if _, err := x.Finish(good); err != nil {
		t.Fatalf("Finish(a point) = %v", err)
	}
	for what, share := range map[string][]byte{
		"no point (Y1)":            v("Invalid Y1"),
		"the neutral element (Y2)": v("Invalid Y2"),
		"the neutral element":      make([]byte, ShareLen),
		"a negative number":        append([]byte{1}, make([]byte, ShareLen-1)...),
		"a number above the field": bytes.Repeat([]byte{0xff}, ShareLen),
		"nothing":                  nil,
		"a byte too few":           good[:ShareLen-1],
		"a byte too many":          append(bytes.Clone(good), 0),
		"its own share":            x.Share(),
	} {
		if keys, err := x.Finish(share); err != ErrBadShare || keys != nil {
			t.Errorf("Finish(%s) = %v, %v; want ErrBadShare", what, keys, err)
		}
	}
}

// TestEachInputCounts changes one input of one party at a time. The confirmation must then fail.
func TestEachInputCounts(t *testing.T) {
	in := func() Inputs {
		return Inputs{[]byte("guitar-river-lamp"), []byte("channel"), []byte("session"), []byte("receiver"), []byte("sender")}
	}
	for what, change := range map[string]func(*Inputs){
		"":          func(*Inputs) {},
		"password":  func(in *Inputs) { in.Password = []byte("guitar-river-lamb") },
		"channel":   func(in *Inputs) { in.Channel = []byte("channel2") },
		"session":   func(in *Inputs) { in.Session = nil },
		"initiator": func(in *Inputs) { in.Initiator = nil },
		"responder": func(in *Inputs) { in.Responder = []byte("receiver") },
		"a letter moved from one to the next": func(in *Inputs) {
			in.Channel = []byte("channels")
			in.Session = []byte("ession")
		},
	} {
		other := in()
		change(&other)
		a, errA := Initiate(in(), rand.Reader)
		b, errB := Respond(other, rand.Reader)
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		keysA, errA := a.Finish(b.Share())
		keysB, errB := b.Finish(a.Share())
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		same := what == ""
		if (keysA.Session == keysB.Session) != same || keysA.Confirms(keysB.Confirmation()) != same || keysB.Confirms(keysA.Confirmation()) != same {
			t.Errorf("with another %q the keys are the same: %v; want %v", what, keysA.Session == keysB.Session, same)
		}
		if keysA.Confirms(keysA.Confirmation()) || keysA.Confirms(nil) {
			t.Error("a party's own confirmation, sent back, convinces it")
		}
	}
}

func TestNoRandomNumbersNoExchange(t *testing.T) {
	if x, err := Initiate(Inputs{}, strings.NewReader("short")); err == nil {
		t.Errorf("Initiate with 5 random bytes = %v", x)
	}
}

var update = flag.Bool("update", false, "rewrite testdata/vectors.json")

// TestWriteVectors writes testdata/vectors.json from fixed inputs.
func TestWriteVectors(t *testing.T) {
	if !*update {
		t.Skip("only with -update")
	}
	secret := func(of string) []byte {
		sum := sha256.Sum256([]byte(of))
		sum[31] &= 0x0f
		return sum[:]
	}
	in := Inputs{[]byte("guitar-river-lamp"), []byte("who with whom"), secret("session")[:16], []byte("receiver"), []byte("sender")}
	a, _ := Initiate(in, bytes.NewReader(secret("initiator")))
	b, _ := Respond(in, bytes.NewReader(secret("responder")))
	keys, err := a.Finish(b.Share())
	if err != nil {
		t.Fatal(err)
	}
	texts := func(values map[string][]byte) map[string]string {
		m := map[string]string{}
		for k, v := range values {
			m[k] = strings.ToUpper(hex.EncodeToString(v))
		}
		return m
	}
	data, _ := json.MarshalIndent(map[string]any{
		vectorsOf: texts(map[string][]byte{"PRS": in.Password, "CI": in.Channel, "sid": in.Session, "ADa": in.Initiator, "ADb": in.Responder,
			"g": calculateGenerator(in).Encode(nil), "ya": secret("initiator"), "yb": secret("responder"), "Ya": a.Share(), "Yb": b.Share(), "ISK_IR": keys.Session[:]}),
		pointsOf: texts(map[string][]byte{"Invalid Y1": bytes.Repeat([]byte{3}, ShareLen), "Invalid Y2": make([]byte, ShareLen)}),
	}, "", "  ")
	if err := os.WriteFile("testdata/vectors.json", append(data, '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}
