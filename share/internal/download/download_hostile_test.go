package download_test

import (
	"bytes"
	"math"
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Peers that send wrong data. Each lie is tested twice: if no other peer has the content, and if an honest
// peer has it too. The receiver must never save a wrong byte, must name the liar, and must still get the
// content if possible.

// lieSize is five groups, of which the last one is short.
const lieSize = 4*content.GroupSize + 1000

var dataLies = []struct {
	name string
	lie  func(*peertest.Liar, uint32, wire.DataRequest) []byte
}{
	{"bit in the first group", peertest.FlipIn(0, 0)},
	{"bit in a middle group", peertest.FlipIn(2, 77777)},
	{"bit in the last group", peertest.FlipIn(4, 999)},
	{"another content", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return l.Span(tag, q, func(_ int64, group []byte) []byte { return sharetest.Bytes(len(group), "another") })
	})},
	{"groups exchanged", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return l.Span(tag, q, func(i int64, group []byte) []byte {
			if i == 0 || i == 1 {
				return l.Group(1 - i)
			}
			return group
		})
	})},
	{"group too short", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return l.Span(tag, q, func(_ int64, group []byte) []byte { return group[:len(group)-1] })
	})},
	{"group too long", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return l.Span(tag, q, func(_ int64, group []byte) []byte { return append(group, 0)[:min(len(group)+1, content.GroupSize)] })
	})},
	{"empty groups", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return l.Span(tag, q, func(int64, []byte) []byte { return nil })
	})},
	{"wrong index", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameData, tag, peertest.BE64(q.First+1), l.Group(min(q.First+1, 4)))
	})},
	{"index far outside", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameData, tag, peertest.BE64(content.SizeMax/content.GroupSize), l.Group(0))
	})},
	{"impossible index", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameData, tag, peertest.BE64(-1), l.Group(0))
	})},
	{"too few groups", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Count == 1 {
			return nil
		}
		return peertest.Frame(wire.FrameLast, tag, peertest.BE64(q.First), l.Group(q.First))
	})},
	{"no group", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameLast, tag, peertest.BE64(q.First))
	})},
	{"too many groups", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		b := l.Span(tag, q, nil)
		last := len(b) - wire.HeaderLen - 8 - len(l.Group(q.First+q.Count-1))
		b[last] = byte(wire.FrameData)
		return append(b, peertest.Frame(wire.FrameLast, tag, peertest.BE64(q.First+q.Count), l.Group(0))...)
	})},
	{"a size instead of groups", peertest.InSpans(func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameSize, tag, peertest.BE64(1))
	})},
	{"wrong outboard", func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameOutboard {
			return nil
		}
		list := bytes.Clone(l.Outboard)
		list[40] ^= 0x80
		return peertest.Frame(wire.FrameLast, tag, peertest.BE64(0), list)
	}},
	{"outboard too short", func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameOutboard {
			return nil
		}
		return peertest.Frame(wire.FrameLast, tag, peertest.BE64(0), make([]byte, 32))
	}},
	{"outboard of half values", func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameOutboard {
			return nil
		}
		return peertest.Frame(wire.FrameData, tag, peertest.BE64(0), make([]byte, 33))
	}},
	{"outboard without end", func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameOutboard {
			return nil
		}
		return bytes.Repeat(peertest.Frame(wire.FrameData, tag, peertest.BE64(0)), 1000)
	}},
	{"outboard of parents", peertest.Shorter},
	{"one byte more", peertest.TellSize(func(n int64) int64 { return n + 1 })},
	{"one byte less", peertest.TellSize(func(n int64) int64 { return n - 1 })},
	{"size of one group", peertest.TellSize(func(int64) int64 { return 1000 })},
	{"size of nothing", peertest.TellSize(func(int64) int64 { return 0 })},
	{"a size that no disk has room for", func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		switch q.Kind {
		case wire.FrameInfo:
			return peertest.Frame(wire.FrameSize, tag, peertest.BE64(3<<40))
		case wire.FrameOutboard:
			return peertest.Frame(wire.FrameLast, tag, peertest.BE64(q.First), make([]byte, 32*q.Count))
		}
		return nil
	}},
	{"size above the limit", peertest.TellSize(func(int64) int64 { return content.SizeMax + 1 })},
	{"negative size", peertest.TellSize(func(int64) int64 { return -1 })},
	{"data instead of a size", func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameInfo {
			return nil
		}
		return bytes.Repeat(peertest.Frame(wire.FrameData, tag, peertest.BE64(0), make([]byte, 1000)), 1000)
	}},
	{"frame larger than allowed", func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameData, tag, peertest.BE64(0), make([]byte, content.GroupSize+1))
	}},
	{"frame of 4 GiB", func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return append(wire.AppendHeader(nil, wire.FrameData, tag, min(1<<32-1, math.MaxInt)), make([]byte, 1000)...)
	}},
	{"tag never used", func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameData, tag+1000, peertest.BE64(q.First), make([]byte, 1000))
	}},
	{"tag answered before", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return bytes.Repeat(peertest.Frame(wire.FrameData, 0, peertest.BE64(0), make([]byte, 1000)), 3)
	})},
	{"endless data", peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		return bytes.Repeat(peertest.Frame(wire.FrameData, tag, peertest.BE64(q.First), l.Group(q.First)), 100)
	})},
	{"unknown type", func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return peertest.Frame(0x99, tag, make([]byte, 8))
	}},
	{"request as an answer", func(l *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameInfo, tag, l.ID[:])
	}},
	{"error without a code", func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameError, tag)
	}},
	{"error with a long text", func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameError, tag, []byte{7}, make([]byte, wire.ErrorTextMax+1))
	}},
	{"modified file", func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
		return peertest.Frame(wire.FrameError, tag, []byte{byte(wire.CodeModified)})
	}},
	{"text of another protocol", func(*peertest.Liar, uint32, wire.DataRequest) []byte {
		return []byte("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n\r\n<html>")
	}},
	{"noise", func(*peertest.Liar, uint32, wire.DataRequest) []byte { return sharetest.Bytes(100_000, "noise") }},
}

func TestGetSurvivesEveryLieAboutData(t *testing.T) {
	testset.Long(t, "tries every lie, for seconds")
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	honest := net[1]
	for _, test := range dataLies {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel() // they mostly wait
			getter := net[2].Fresh(t)
			told := make(chan struct{}, 1)
			size := lieSize
			if test.name == "too few groups" {
				size = 30 * content.GroupSize // so that several are requested at the same time
			}
			data := sharetest.Bytes(size, test.name)
			liar := peertest.NewLiar(t, data, func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
				answer := test.lie(l, tag, q)
				if answer != nil {
					select {
					case told <- struct{}{}:
					default:
					}
				}
				return answer
			})
			n := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: liar.Serve})
			link := names.Link{ID: liar.ID, Name: "video.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}.String()

			got, err := getter.Get(t, link, share.GetOptions{NoServe: true})
			peertest.WantCorrupt(t, err, n.ID())
			if !slices.Contains(got.Corrupt, n.ID()) {
				t.Errorf("Corrupt = %v, want the liar %s in it", got.Corrupt, n.ID())
			}
			peertest.MustHoldOnlyTrueBytes(t, getter.Folder, data)
			select {
			case <-told:
			default:
				t.Error("the lie was never told")
			}

			// The DHT knows an honest peer, which is asked after the liar was found out.
			honest.Add(t, honest.Write(t, test.name, data), share.AddOptions{})
			got, err = getter.Get(t, link, share.GetOptions{NoServe: true})
			if err != nil {
				t.Fatalf("Get with an honest peer: %v", err)
			}
			if !slices.Equal(got.Corrupt, []peer.ID{n.ID()}) {
				t.Errorf("Corrupt = %v, want the liar %s", got.Corrupt, n.ID())
			}
			sharetest.MustHold(t, filepath.Join(getter.Folder, "video.mp4"), data)
			if left := peertest.Partials(t, getter.Folder); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}
