package sandbox

import (
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// deniedSyscalls lists the system calls that create sockets or inspect other processes. It includes
// io_uring_setup, because io_uring can create sockets. The list covers all architectures, because a
// 64-bit node may start a 32-bit program. The numbers are from the kernel's syscall tables.
var deniedSyscalls = []struct {
	arch  uint32
	calls []uint32
}{
	// Each row lists socket, io_uring_setup, ptrace, process_vm_readv and process_vm_writev. The
	// i386 row has socketcall before them.
	{unix.AUDIT_ARCH_X86_64, []uint32{41, 425, 101, 310, 311}},
	{unix.AUDIT_ARCH_I386, []uint32{102, 359, 425, 26, 347, 348}},
	{unix.AUDIT_ARCH_AARCH64, []uint32{198, 425, 117, 270, 271}},
	{unix.AUDIT_ARCH_ARM, []uint32{281, 425, 26, 376, 377}},
}

// x32 is the first system call number of the x32 ABI, which shares x86-64's architecture value.
const x32 = 0x40000000

// seccompFilter returns a seccomp filter that makes the calls in deniedSyscalls fail with EACCES,
// and allows all other calls. It also denies every call from the x32 ABI or from an unlisted
// architecture.
func seccompFilter() (p []unix.SockFilter) {
	const deny = unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)
	load := func(offset uint32) {
		p = append(p, unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset})
	}
	ret := func(action uint32) { p = append(p, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: action}) }
	const number, architecture = 0, 4 // in struct seccomp_data
	load(architecture)
	for _, r := range deniedSyscalls {
		// Each architecture gets one block. Jt and Jf are the numbers of instructions to skip if a
		// test is true or false. Another architecture skips to the next block, and an x32 or listed
		// call skips to the deny at the end of this block.
		n := uint8(len(r.calls))
		p = append(p, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: r.arch, Jf: n + 4})
		load(number)
		p = append(p, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: x32, Jt: n + 1})
		for i, call := range r.calls {
			p = append(p, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jt: n - uint8(i)})
		}
		ret(unix.SECCOMP_RET_ALLOW)
		ret(deny)
	}
	ret(deny)
	return p
}

// installSeccomp installs the seccomp filter on the calling thread.
func installSeccomp() error {
	p := seccompFilter()
	program := unix.SockFprog{Len: uint16(len(p)), Filter: &p[0]}
	err := unix.Prctl(unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)), 0, 0)
	runtime.KeepAlive(p)
	if err != nil {
		return fmt.Errorf("install seccomp filter: %w", err)
	}
	return nil
}
