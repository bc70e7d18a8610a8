//go:build !linux

package linemeter

import "syscall"

// tcpConn cannot measure here, so the line's speed stays unknown.
type tcpConn struct{ raw syscall.RawConn }

func (tcpConn) Stats() (Stats, bool) { return Stats{}, false }
func (tcpConn) SetMaxRate(int64)     {}
