package listen

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// WriteSegments sends b as datagrams of the given size in one system call (UDP_SEGMENT in udp(7)).
// It fails without sending anything if the route's interface does not support that.
func (c *ReplyConn) WriteSegments(b []byte, size int, to netip.AddrPort) error {
	// Build a control message with the 2-byte segment size. The spare capacity is for the message
	// that selects the source address.
	oob := make([]byte, unix.CmsgSpace(2), 128)
	header := (*unix.Cmsghdr)(unsafe.Pointer(&oob[0]))
	header.Level, header.Type = unix.IPPROTO_UDP, unix.UDP_SEGMENT
	header.SetLen(unix.CmsgLen(2))
	binary.NativeEndian.PutUint16(oob[unix.CmsgLen(0):], uint16(size))
	_, _, err := c.WriteMsgUDPAddrPort(b, append(oob, c.sourceFor(to)...), to)
	return err
}
