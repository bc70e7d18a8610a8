package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
)

// ListenRTP opens an even UDP port for RTP and the next one for RTCP (RFC 3550, section 11). An odd
// port in address is rounded up, and port 0 picks a free pair.
func ListenRTP(address string) (rtp, rtcp *net.UDPConn, err error) {
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, fmt.Errorf("listen for RTP: invalid address %q", address)
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return nil, nil, fmt.Errorf("listen for RTP: invalid address %q", address)
	}
	open := func(name string, port int) (*net.UDPConn, error) {
		return ListenUDP(context.Background(), name, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	// With port 0, the kernel may pick an odd port or one whose successor is taken, so try
	// repeatedly. A fixed port is tried only once.
	for range 100 {
		evenPort := port + port%2
		if rtp, err = open("RTP", evenPort); err != nil {
			return nil, nil, err
		}
		// This error remains if the port is odd. Otherwise the result of opening RTCP replaces it.
		err = errors.New("listen for RTP: found no free pair of ports")
		if got := rtp.LocalAddr().(*net.UDPAddr).Port; got%2 == 0 {
			if rtcp, err = open("RTCP", got+1); err == nil {
				return rtp, rtcp, nil
			}
		}
		_ = rtp.Close()
		if port != 0 {
			break
		}
	}
	return nil, nil, err
}
