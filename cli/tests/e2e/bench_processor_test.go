package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/cpu"
)

var noAVX512 = flag.Bool("no-avx512", false, "in BenchmarkTransfer: let no program use AVX-512")

// chooseInstructions applies -no-avx512 to the programs that the benchmark starts. It returns a sentence that
// says which of them may use AVX-512.
func chooseInstructions(b *testing.B) string {
	if !cpu.X86.HasAVX512F {
		return "This processor has no AVX-512."
	}
	if !*noAVX512 {
		return "All programs may use AVX-512."
	}
	// p2pshare calls only those functions of the module blake3 that have no assembly, so GODEBUG covers it.
	b.Setenv("GODEBUG", "cpu.avx512f=off,cpu.avx512bw=off,cpu.avx512vl=off")
	b.Setenv("GLIBC_TUNABLES", "glibc.cpu.hwcaps=-AVX512F,-AVX512DQ,-AVX512CD,-AVX512BW,-AVX512VL")
	b.Setenv("OPENSSL_ia32cap", "~0:~0xd0230000") // the bits of AVX-512 in CPUID leaf 7
	library := filepath.Join(b.TempDir(), "noavx512.so")
	out, err := exec.Command("cc", "-O", "-shared", "-fPIC", "-o", library, filepath.Join("testdata", "noavx512.c")).CombinedOutput()
	if err == nil {
		probe := exec.Command("true")
		probe.Env = append(os.Environ(), "LD_PRELOAD="+library)
		out, err = probe.CombinedOutput()
	}
	if err != nil {
		return fmt.Sprintf("AVX-512 is off, except in b3sum and in the checksums of rsync, because testdata/noavx512.c does not work here: %v %s", err, out)
	}
	b.Setenv("LD_PRELOAD", library)
	return "AVX-512 is off in all programs."
}
