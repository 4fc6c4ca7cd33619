// This library hides AVX-512 from a program that loads it by LD_PRELOAD. It is for programs such as b3sum, which
// ask the processor itself and have no setting. Linux then reports each CPUID instruction as a fault, and the
// handler answers in its place. The program exits with status 77 if the processor or the kernel can't do that.
#define _GNU_SOURCE
#include <asm/prctl.h>
#include <cpuid.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

static long allow_cpuid(int on) { return syscall(SYS_arch_prctl, ARCH_SET_CPUID, on); }

static void answer_cpuid(int number, siginfo_t *info, void *context) {
	greg_t *r = ((ucontext_t *)context)->uc_mcontext.gregs;
	if (info->si_code != SI_KERNEL || *(unsigned short *)r[REG_RIP] != 0xa20f) {
		signal(number, SIG_DFL); // a real fault, which now ends the program
		return;
	}
	unsigned leaf = r[REG_RAX], subleaf = r[REG_RCX], a, b, c, d;
	allow_cpuid(1);
	__cpuid_count(leaf, subleaf, a, b, c, d);
	allow_cpuid(0);
	if (leaf == 7 && subleaf == 0)
		b &= ~(bit_AVX512F | bit_AVX512DQ | bit_AVX512IFMA | bit_AVX512CD | bit_AVX512BW | bit_AVX512VL);
	r[REG_RAX] = a, r[REG_RBX] = b, r[REG_RCX] = c, r[REG_RDX] = d;
	r[REG_RIP] += 2;
}

__attribute__((constructor)) static void hide_avx512(void) {
	sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = answer_cpuid, .sa_flags = SA_SIGINFO}, 0);
	if (allow_cpuid(0) != 0)
		_exit(77);
}
