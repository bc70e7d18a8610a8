// Package sandbox owns how ffmpeg and ffprobe are started on strangers' bytes: whatever those make of them, they have no network, read
// no file of the node, write none, and take no more memory and processor than they are given.
//
// The walls are the kernel's, and not every kernel, nor every container, has them all: another user, where the node is root; namespaces
// of their own; Landlock; a filter of system calls; limits. What is there is found out by a trial before a program's first start, and
// what is missing is said in the log, once. A program gets files as open files, never as names in the node's folders.
//
// Where Landlock is missing or not enough, the program gets a root directory of its own in a mount
// namespace. Sandbox.Protections reports what applies.
//
// Start starts a goroutine for each program, with a thread that is put behind the walls and never leaves them; Wait waits for it. The
// package never decides what ffmpeg is asked to do (see internal/media/poster and internal/storage/uploads).
package sandbox
