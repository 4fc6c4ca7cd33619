package lab

import (
	"debug/elf"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Linux has one wall clock for all processes, and a static Go program loads no library that could replace it. But its runtime
// reads the clocks through a pointer to the kernel's function clock_gettime. SetClock changes that pointer in the running
// process, as a debugger could. So the program is the one that users get, and has no hook for tests.

// clockPointers has the results of findClockPointer, by the path of the program.
var clockPointers sync.Map

// findClockPointer returns the address of the runtime's pointer.
func (p *Process) findClockPointer(t testing.TB) int64 {
	t.Helper()
	binary, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", p.Cmd.Process.Pid))
	NoError(t, err)
	if address, known := clockPointers.Load(binary); known {
		return address.(int64)
	}
	f, err := elf.Open(binary)
	NoError(t, err)
	defer f.Close()
	symbols, err := f.Symbols()
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "runtime.vdsoClockgettimeSym" })
	if i < 0 || f.Type != elf.ET_EXEC {
		t.Fatalf("the program has no fixed address for the runtime's clock (%v)", err)
	}
	clockPointers.Store(binary, int64(symbols[i].Value))
	return int64(symbols[i].Value)
}

// AwaitRuntime waits until the clock of a new process can be set. The runtime starts threads after it has set its pointer.
func (p *Process) AwaitRuntime(t testing.TB) {
	t.Helper()
	for deadline := time.Now().Add(CommandMax); strings.Contains(p.ReadProc(t, "status"), "Threads:\t1\n"); Pause(t.Context(), time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the runtime does not start")
		}
	}
}

// findSpareCode returns the address of 48 bytes that can be executed: the padding after the kernel's functions. The daemon would
// drop changes of its own code when it frees memory.
func (p *Process) findSpareCode(t testing.TB) int64 {
	t.Helper()
	for line := range strings.Lines(p.ReadProc(t, "maps")) {
		var start, end uint64
		fmt.Sscanf(line, "%x-%x", &start, &end)
		if strings.HasSuffix(line, "[vdso]\n") {
			return int64(end) - 48
		}
	}
	t.Skip("this kernel gives programs no function for its clocks")
	return 0
}

// CanSetClock reports whether SetClock works on this machine.
const CanSetClock = runtime.GOARCH == "amd64"

// SetClock makes the wall clock of a running process wrong by the given time, in whole seconds. That moves time.Now, and nothing
// else: neither the monotonic clock, which timers use, nor the times that the kernel gives to files.
func (p *Process) SetClock(t testing.TB, wrongBy time.Duration) {
	t.Helper()
	pointer := p.findClockPointer(t)
	spare := p.findSpareCode(t)
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", p.Cmd.Process.Pid), os.O_RDWR, 0)
	NoError(t, err)
	defer memory.Close()
	write := func(address int64, data any) {
		NoError(t, binary.Write(io.NewOffsetWriter(memory, address), binary.LittleEndian, data))
	}
	var function int64
	NoError(t, binary.Read(io.NewSectionReader(memory, pointer, 8), binary.LittleEndian, &function))
	write(spare+40, int64(wrongBy/time.Second))
	if function == spare {
		return
	}
	write(spare, []byte{
		0x85, 0xff, //                   test edi, edi    the clock; 0 is the wall clock
		0x74, 0x06, //                   jz   wall
		0xff, 0x25, 22, 0, 0, 0, //      jmp  [spare+32]
		0x56,                    // wall push rsi         address of the result
		0xff, 0x15, 15, 0, 0, 0, //      call [spare+32]
		0x5e,                          // pop  rsi
		0x48, 0x8b, 0x0d, 15, 0, 0, 0, // mov  rcx, [spare+40]
		0x48, 0x01, 0x0e, //             add  [rsi], rcx
		0xc3, //                         ret
	})
	write(spare+32, function)
	write(pointer, spare)
}
