package demo

import (
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"shoal/internal/config"
	"shoal/internal/network/listen"
)

// nodeConfig returns the configuration of the node with the given index.
func (d *demo) nodeConfig(dir string, index int) (*config.Config, error) {
	cfg := new(*d.opts.Config)
	cfg.Data = filepath.Join(dir, strconv.Itoa(index+1))
	cfg.RootPassword = config.Secret(d.password)
	if !cfg.IsSet("storage.reserve_percent") {
		cfg.Storage.ReservePercent = 0 // a nearly full laptop could otherwise record nothing
	}
	enableOptionalProtocols(cfg, index)
	if d.opts.Nodes > 1 && !cfg.IsSet("cluster.listen") {
		cfg.Cluster.Listen = anyPort(cfg.HTTP)
	}
	if index == 0 {
		avoidBusyPorts(cfg)
	} else {
		// The configured ports, streams and node addresses belong to the first node only.
		for _, address := range []*string{&cfg.HTTP, &cfg.HTTPS, &cfg.RTMP, &cfg.RTMPS, &cfg.Cluster.Listen} {
			*address = anyPort(*address)
		}
		cfg.Lives = nil
		cfg.Cluster.URL = ""
		cfg.Cluster.RTMP = ""
	}
	if d.opts.Nodes > 1 {
		if err := d.configureCluster(cfg, index); err != nil {
			return nil, err
		}
	}
	return cfg, cfg.Validate()
}

// configureCluster sets what a node needs as one of several.
func (d *demo) configureCluster(cfg *config.Config, index int) error {
	if index > 0 || !cfg.IsSet("cluster.name") {
		cfg.Cluster.Name = fmt.Sprintf("server-%d", index+1)
	}
	if !cfg.IsSet("recordings.copies") {
		// The visitor can stop any minority of the nodes. Store each recording on a majority,
		// so that at least one copy stays available.
		cfg.Recordings.Copies = d.opts.Nodes/2 + 1
	}
	return advertise(&cfg.Cluster)
}

// enableOptionalProtocols turns on the protocols that are off by default. Only the first node may use a
// configured port, because all nodes share one machine.
func enableOptionalProtocols(cfg *config.Config, index int) {
	optional := map[string]*string{
		"rtsp":         &cfg.RTSP,
		"webtransport": &cfg.WebTransport,
		"icecast":      &cfg.Icecast,
		"srt":          &cfg.SRT,
		"webrtc":       &cfg.WebRTC,
	}
	for key, address := range optional {
		if !cfg.IsSet(key) {
			*address = anyPort(cfg.HTTP)
		} else if index > 0 {
			*address = anyPort(*address)
		}
	}
}

// anyPort replaces the port of a listener's address with 0. A listener that is off stays off.
func anyPort(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return net.JoinHostPort(host, "0")
}

// avoidBusyPorts replaces the default ports that are in use, so that the demo always starts.
func avoidBusyPorts(cfg *config.Config) {
	defaults := config.Default()
	if cfg.HTTP == defaults.HTTP && isBusy(cfg.HTTP) {
		cfg.HTTP = ":0"
	}
	if cfg.RTMP == defaults.RTMP && isBusy(cfg.RTMP) {
		cfg.RTMP = ":0"
	}
	if cfg.Cluster.Listen == defaults.Cluster.Listen {
		if _, err := probeUDP(cfg.Cluster.Listen); err != nil {
			cfg.Cluster.Listen = ":0"
		}
	}
}

func isBusy(address string) bool {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return true
	}
	_ = l.Close()
	return false
}

// probeUDP returns the address that a socket opened at the given address gets.
func probeUDP(address string) (*net.UDPAddr, error) {
	conn, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr), nil
}

// advertise chooses a node's cluster port, and sets the addresses that the node announces to the
// others. A node that listens on all addresses announces loopback and one network address. Loopback
// is needed because a player that connects over loopback is offered only the loopback addresses of
// other nodes. Without them, a page on 127.0.0.1 could not move to another node.
func advertise(c *config.Cluster) error {
	host, _, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return fmt.Errorf("several nodes need a free address in cluster.listen: %w", err)
	}
	addr, err := probeUDP(c.Listen)
	if err != nil {
		return err
	}
	c.Listen = net.JoinHostPort(host, strconv.Itoa(addr.Port))
	c.Advertise = []string{listen.Dialable(addr)}
	if reachable := listen.ReachableAddrs(addr.IP, addr.Port); addr.IP.IsUnspecified() && len(reachable) > 0 {
		c.Advertise = append(c.Advertise, reachable[0])
	}
	return nil
}
