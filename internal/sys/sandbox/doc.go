// Package sandbox runs ffmpeg and ffprobe on untrusted input. A sandboxed program has no network,
// cannot read the node's files or write any, and has limited memory and CPU. It receives files as
// open descriptors, never as paths in the node's directories.
//
// The sandbox uses whichever of these protections the kernel or container allows: another user (if
// the node runs as root), namespaces, Landlock, a system call filter and resource limits. A trial
// run before a program's first start detects which protections work, and any missing protections
// are logged once. Where Landlock is missing or insufficient, the program gets a root directory of
// its own in a mount namespace. Sandbox.Protections reports which protections apply.
//
// Start runs a goroutine for each program, on a thread that enters the sandbox and never leaves it.
// Wait waits for that goroutine.
package sandbox
