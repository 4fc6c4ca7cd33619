package capacity

import (
	"testing"
	"testing/fstest"
)

func TestPlacesFollowMemoryAndDescriptors(t *testing.T) {
	for name, test := range map[string]struct {
		memory, descriptors int64
		least, most         int
	}{
		"a machine sold with 512 MiB": {480 << 20, 65536, 2048, 2500},
		"a machine sold with 2 GiB":   {1950 << 20, 65536, 10_000, 11_000},
		"few descriptors":             {16 << 30, 4096, 2048, 3072},
		"hardly any descriptors":      {16 << 30, 128, 40, 96},
		"hardly any memory":           {1 << 20, 65536, 200, connsMin},
	} {
		p := PlanFor(test.memory, test.descriptors)
		if p.Places() < test.least || p.Places() > test.most {
			t.Errorf("%s: %d places, want %d to %d", name, p.Places(), test.least, test.most)
		}
		if p.Places()+p.TrimTo() >= p.TrimAt() || p.TrimAt() >= int(p) {
			t.Errorf("%s: %d places and %d others stay, trimming begins at %d, and the limit is %d", name, p.Places(), p.TrimTo(), p.TrimAt(), p)
		}
	}
}

func TestControlGroupsLimitTheMemory(t *testing.T) {
	const machine = 1000
	for name, test := range map[string]struct {
		groups string
		files  map[string]string
		want   int64
	}{
		"no limit":          {"0::/user.slice", map[string]string{"user.slice/memory.max": "max"}, machine},
		"container":         {"0::/", map[string]string{"memory.max": "500"}, 500},
		"MemoryMax":         {"0::/system.slice/p.service", map[string]string{"system.slice/p.service/memory.max": "500"}, 500},
		"MemoryHigh":        {"0::/p.service", map[string]string{"p.service/memory.max": "500", "p.service/memory.high": "400"}, 400},
		"a slice":           {"0::/a.slice/p.service", map[string]string{"a.slice/memory.max": "300", "a.slice/p.service/memory.max": "500"}, 300},
		"another service":   {"0::/p.service", map[string]string{"other.service/memory.max": "5"}, machine},
		"above the machine": {"4:memory:/p\n0::/", map[string]string{"memory/p/memory.limit_in_bytes": "9223372036854771712"}, machine},
		"version 1, Docker": {"5:cpu:/docker/1\n4:memory:/docker/1", map[string]string{"memory/memory.limit_in_bytes": "500"}, 500},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(test.groups + "\n")}}
		for file, text := range test.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		if got := limitByControlGroups(root, machine); got != test.want {
			t.Errorf("%s: %d, want %d", name, got, test.want)
		}
	}
}
