package floating

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/ndp"
)

// Probing for a conflict takes less time than RFC 5227 specifies, because every takeover waits for
// it.
const (
	probeCount   = 3
	probeTimeout = 80 * time.Millisecond
)

// neighborConn exchanges ARP or NDP messages about one address on one interface.
type neighborConn interface {
	solicit() error // asks which machine has the address
	// owner returns the MAC address from the next packet that claims the address.
	owner() (net.HardwareAddr, error)
	announce() error // tells the neighbors that this machine has the address
	SetReadDeadline(time.Time) error
	Close() error
}

func openNeighborConn(iface *net.Interface, addr netip.Addr) (neighborConn, error) {
	if addr.Is4() {
		c, err := arp.Dial(iface)
		if err != nil {
			return nil, fmt.Errorf("open ARP socket on %s: %w", iface.Name, err)
		}
		return arpConn{c, addr}, nil
	}
	c, _, err := ndp.Listen(iface, ndp.Unspecified) // the link-local address may still be tentative
	if err != nil {
		return nil, fmt.Errorf("open NDP socket on %s: %w", iface.Name, err)
	}
	return ndpConn{c, iface.HardwareAddr, addr}, nil
}

// probe returns an InUse problem if another machine answers for addr.
func probe(iface *net.Interface, addr netip.Addr) error {
	// This machine's other interfaces may answer too. Their answers are ignored.
	ownInterfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	c, err := openNeighborConn(iface, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	for range probeCount {
		if err := c.solicit(); err != nil {
			return fmt.Errorf("probe for %s: %w", addr, err)
		}
		mac, err := awaitOtherOwner(c, ownInterfaces)
		if err == nil {
			return Problem{InUse, mac.String()}
		}
		// The expected error is the deadline: no one answered.
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("probe for %s: %w", addr, err)
		}
	}
	return nil
}

// awaitOtherOwner waits up to probeTimeout for another machine to claim the address, and returns its
// MAC address.
func awaitOtherOwner(c neighborConn, ownInterfaces []net.Interface) (net.HardwareAddr, error) {
	if err := c.SetReadDeadline(time.Now().Add(probeTimeout)); err != nil {
		return nil, err
	}
	for {
		mac, err := c.owner()
		if err != nil {
			return nil, err
		}
		isOwn := slices.ContainsFunc(ownInterfaces, func(i net.Interface) bool { return bytes.Equal(i.HardwareAddr, mac) })
		if mac != nil && !isOwn {
			return mac, nil
		}
	}
}

// announce makes the neighbors on iface update their ARP or NDP caches for addr.
func announce(iface *net.Interface, addr netip.Addr) error {
	c, err := openNeighborConn(iface, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.announce()
}

// arpConn is the neighborConn for IPv4.
type arpConn struct {
	*arp.Client
	addr netip.Addr
}

// send broadcasts an ARP packet whose target IP is c.addr.
func (c arpConn) send(op arp.Operation, senderIP netip.Addr, targetMAC net.HardwareAddr) error {
	p, err := arp.NewPacket(op, c.HardwareAddr(), senderIP, targetMAC, c.addr)
	if err != nil {
		return err
	}
	return c.WriteTo(p, ethernet.Broadcast)
}

// solicit sends an ARP probe. It has no sender address, so that it changes no cache (RFC 5227,
// section 2.1.1).
func (c arpConn) solicit() error {
	return c.send(arp.OperationRequest, netip.IPv4Unspecified(), make(net.HardwareAddr, 6))
}

func (c arpConn) owner() (net.HardwareAddr, error) {
	for {
		// Only a socket error, such as the deadline, ends the loop. A malformed packet is skipped.
		p, _, err := c.Read()
		if _, fromSocket := errors.AsType[*net.OpError](err); fromSocket {
			return nil, err
		}
		if err == nil && p.SenderIP == c.addr {
			return p.SenderHardwareAddr, nil
		}
	}
}

// announce sends both forms of gratuitous ARP, because some devices accept only one.
func (c arpConn) announce() error {
	return errors.Join(
		c.send(arp.OperationRequest, c.addr, make(net.HardwareAddr, 6)),
		c.send(arp.OperationReply, c.addr, c.HardwareAddr()))
}

// ndpConn is the neighborConn for IPv6.
type ndpConn struct {
	*ndp.Conn
	mac  net.HardwareAddr
	addr netip.Addr
}

func (c ndpConn) solicit() error {
	group, err := ndp.SolicitedNodeMulticast(c.addr)
	if err != nil {
		return err
	}
	return c.WriteTo(&ndp.NeighborSolicitation{
		TargetAddress: c.addr, Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Source, Addr: c.mac}},
	}, nil, group)
}

func (c ndpConn) owner() (net.HardwareAddr, error) {
	for {
		// Only a socket error, such as the deadline, ends the loop. A malformed packet is skipped.
		m, _, _, err := c.ReadFrom()
		if _, fromSocket := errors.AsType[*net.OpError](err); fromSocket {
			return nil, err
		}
		if a, ok := m.(*ndp.NeighborAdvertisement); ok && a.TargetAddress == c.addr {
			for _, o := range a.Options {
				if link, ok := o.(*ndp.LinkLayerAddress); ok {
					return link.Addr, nil
				}
			}
		}
	}
}

// announce sends an unsolicited neighbor advertisement (RFC 4861, section 7.2.6).
func (c ndpConn) announce() error {
	return c.WriteTo(&ndp.NeighborAdvertisement{
		Override: true, TargetAddress: c.addr, Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: c.mac}},
	}, nil, netip.IPv6LinkLocalAllNodes())
}
