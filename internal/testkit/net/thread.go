//go:build linux

package testnet

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// onThread runs f in a new goroutine on a dedicated thread, which exits when f returns.
func onThread(f func()) {
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() != unix.Getpid() {
			f()
			return // still locked, so that the runtime ends the thread
		}
		// The main thread cannot exit, so it would stay in f's namespace forever. Hold it until
		// another thread has been locked for f.
		held := make(chan struct{})
		go func() {
			runtime.LockOSThread()
			close(held)
			f()
		}()
		<-held
		runtime.UnlockOSThread()
	}()
}
