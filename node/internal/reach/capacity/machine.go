package capacity

import (
	"bufio"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"

	"github.com/pbnjay/memory"
)

// unknownMemory is assumed on a system that does not report its memory.
const unknownMemory = 1 << 30

// Memory returns how many bytes this process may use: the least of the machine's memory, the limits of its container or
// service, and GOMEMLIMIT. It keeps its first result, because the program may then lower Go's limit.
var Memory = sync.OnceValue(func() int64 {
	total := cmp.Or(int64(memory.TotalMemory()), unknownMemory)
	root := os.DirFS("/")
	return min(limitByControlGroups(root, total), limitByMeminfo(root, total), debug.SetMemoryLimit(-1))
})

// PlanForProcess returns the plan for this process.
func PlanForProcess() Plan { return PlanFor(Memory(), countAllowedDescriptors()) }

// limitByMeminfo lowers most to the memory that Linux's /proc shows. A container of Proxmox sees its limit only there.
func limitByMeminfo(root fs.FS, most int64) int64 {
	text, _ := fs.ReadFile(root, "proc/meminfo") // other systems have none
	var kib int64
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d kB", &kib); err != nil || kib <= 0 {
		return most
	}
	return min(most, kib<<10)
}

// limitByControlGroups lowers most to the limits of Linux's control groups. A limit may stand at any ancestor of the process's
// group, such as a slice of systemd. In a container, the top of the tree is often the process's own group.
func limitByControlGroups(root fs.FS, most int64) int64 {
	groups, err := root.Open("proc/self/cgroup")
	if err != nil {
		return most
	}
	defer groups.Close()

	for lines := bufio.NewScanner(groups); lines.Scan(); {
		_, line, _ := strings.Cut(lines.Text(), ":")
		controllers, group, _ := strings.Cut(line, ":")
		for _, file := range listLimitFiles(controllers, group) {
			text, _ := fs.ReadFile(root, file) // most of them are missing, or say "max"
			if limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
				most = min(most, limit)
			}
		}
	}
	return most
}

// listLimitFiles returns the files that may limit the memory of a group. Version 2 of control groups names no controllers.
func listLimitFiles(controllers, group string) (files []string) {
	for dir := path.Join("/", group); ; dir = path.Dir(dir) {
		switch controllers {
		case "":
			files = append(files, path.Join("sys/fs/cgroup", dir, "memory.max"), path.Join("sys/fs/cgroup", dir, "memory.high"))
		case "memory":
			files = append(files, path.Join("sys/fs/cgroup/memory", dir, "memory.limit_in_bytes"))
		}
		if dir == "/" {
			return files
		}
	}
}
