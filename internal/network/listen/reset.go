package listen

import (
	"errors"
	"fmt"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// ResetStale resets a half-open connection between a peer and this listener's port on the given
// local address. A peer is left with such a connection after the address has moved to this machine,
// or after the machine has restarted. ResetStale does not wait for the result, and must not be
// called concurrently.
//
// A reset needs the connection's sequence number, which was lost. ResetStale therefore sends one
// SYN, which needs no privileges. The peer answers it with an ACK, and this kernel answers the ACK
// with a valid reset (RFC 9293, section 3.5.1). A connection that is really open on this machine is
// not affected.
func (l *TCP) ResetStale(local netip.Addr, peer netip.AddrPort) error {
	family := unix.AF_INET
	if local.Is6() {
		family = unix.AF_INET6
	}
	syscall.ForkLock.RLock() // macOS has no SOCK_CLOEXEC
	fd, err := unix.Socket(family, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fd)
		defer unix.Close(fd)
		err = unix.SetNonblock(fd, true)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return fmt.Errorf("open socket: %w", err)
	}
	port := l.Addr().(interface{ AddrPort() netip.AddrPort }).AddrPort().Port()
	if err := l.bindSamePort(fd, netip.AddrPortFrom(local, port)); err != nil {
		return fmt.Errorf("bind to port %d of %s: %w", port, local, err)
	}
	if err := unix.Connect(fd, sockaddr(peer)); err != nil && !errors.Is(err, unix.EINPROGRESS) {
		return fmt.Errorf("send SYN: %w", err)
	}
	return nil
}

// bindSamePort binds fd to the listener's port. The port is shared only for that moment, so that no
// other process can listen on it.
func (l *TCP) bindSamePort(fd int, addr netip.AddrPort) (err error) {
	raw, err := l.inner.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	controlErr := raw.Control(func(listener uintptr) {
		err = errors.Join(
			// SO_REUSEADDR is needed because accepted connections also use the port.
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1),
			unix.SetsockoptInt(int(listener), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1),
			unix.Bind(fd, sockaddr(addr)),
			unix.SetsockoptInt(int(listener), unix.SOL_SOCKET, unix.SO_REUSEPORT, 0))
	})
	return errors.Join(controlErr, err)
}

func sockaddr(a netip.AddrPort) unix.Sockaddr {
	if a.Addr().Is4() {
		return &unix.SockaddrInet4{Addr: a.Addr().As4(), Port: int(a.Port())}
	}
	return &unix.SockaddrInet6{Addr: a.Addr().As16(), Port: int(a.Port())}
}
