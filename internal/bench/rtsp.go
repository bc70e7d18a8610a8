package main

import (
	"fmt"

	"shoal/internal/network/listen"
)

var rtspTCP, rtspUDP = rtspProtocol("rtsp", "tcp"), rtspProtocol("rtsp-udp", "udp")

// rtspProtocol describes RTSP ingest over "tcp" or "udp", for the benchmark section with the given
// name.
func rtspProtocol(section, transport string) ingestProtocol {
	return ingestProtocol{
		section: section, listener: "rtsp",
		mediaMTX: func(addr string) (string, error) {
			// Find two free UDP ports. They are closed on return, so that MediaMTX can bind them.
			rtp, rtcp, err := listen.ListenRTP("127.0.0.1:0")
			if err != nil {
				return "", err
			}
			defer rtp.Close()
			defer rtcp.Close()
			return fmt.Sprintf("rtspAddress: %s\nrtspTransports: [%s]\nrtpAddress: %s\nrtcpAddress: %s\n",
				addr, transport, rtp.LocalAddr(), rtcp.LocalAddr()), nil
		},
		output: func(addr, key string) []string {
			return []string{"-f", "rtsp", "-rtsp_transport", transport, "rtsp://" + addr + "/live/" + key}
		},
	}
}
