package node

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// processes holds the *os.Process of every running node.
var processes sync.Map

// startProcess starts the node in a session of its own. Linux shares the CPU fairly between
// sessions (see "autogroup" in sched(7)), so a node's low-priority ffmpeg yields only to that
// node, as it would on a board, and is not starved by other tests.
func (n *Node) startProcess() error {
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := n.cmd.Start(); err != nil {
		return err
	}
	processes.Store(n.cmd.Process, nil)
	go func() {
		n.err = n.cmd.Wait()
		processes.Delete(n.cmd.Process)
		close(n.ended)
	}()
	return nil
}

// killOnInterrupt kills all nodes when the test process is interrupted. The nodes are detached from
// the terminal, so Ctrl-C does not reach them.
func killOnInterrupt() (stop func()) {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	disarm := context.AfterFunc(ctx, func() {
		for p := range processes.Range {
			_ = p.(*os.Process).Kill() // it may have just exited
		}
		os.Exit(1)
	})
	return func() {
		disarm()
		cancel()
	}
}
