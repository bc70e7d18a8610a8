package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"shoal/internal/network/listen"
)

// readAddresses returns the listener addresses that a running node has written to its data
// directory, by listener name.
func readAddresses(dataDir string) (addrs map[string]string, err error) {
	text, err := os.ReadFile(filepath.Join(dataDir, listen.AddressesFile))
	if err == nil {
		err = json.Unmarshal(text, &addrs)
	}
	return addrs, err
}

// listener is a configured socket. The key is its configuration key, such as "http".
type listener struct{ key, network, address string }

// checkPorts checks that each configured port is free, or is held by the running node.
func (c *checker) checkPorts() (results []result) {
	all := []listener{
		{"http", "tcp", c.cfg.HTTP},
		{"https", "tcp", c.cfg.HTTPS},
		{"rtmp", "tcp", c.cfg.RTMP},
		{"icecast", "tcp", c.cfg.Icecast},
		{"rtmps", "tcp", c.cfg.RTMPS},
		{"srt", "udp", c.cfg.SRT},
		{"webrtc", "udp", c.cfg.WebRTC},
		{"webrtc", "tcp", c.cfg.WebRTC},
		{"rtsp", "tcp", c.cfg.RTSP},
		{"webtransport", "udp", c.cfg.WebTransport},
		{"cluster.listen", "udp", c.cfg.Cluster.Listen},
	}
	if c.cfg.HTTP3 && c.cfg.Cluster.Listen == "" {
		all = append(all, listener{"http3", "udp", c.cfg.HTTPS})
	}
	// RTP uses the first even port at or above the RTSP port, and RTCP uses the next port. Skip
	// them if the running node serves RTSP, because it has then opened both.
	if host, text, err := net.SplitHostPort(c.cfg.RTSP); err == nil && c.addrs["rtsp"] == "" {
		if port, _ := strconv.Atoi(text); port != 0 {
			rtpPort := port + port%2
			for _, p := range []int{rtpPort, rtpPort + 1} {
				all = append(all, listener{"rtsp", "udp", net.JoinHostPort(host, strconv.Itoa(p))})
			}
		}
	}
	for _, l := range all {
		if l.address != "" {
			results = append(results, c.checkPort(l))
		}
	}
	return results
}

func (c *checker) checkPort(l listener) result {
	name := l.key + " " + l.address + "/" + l.network
	_, configuredPort, _ := net.SplitHostPort(l.address)
	// The node lists its listeners under their configuration keys, except that "cluster.listen" is
	// listed as "cluster". A configured port of 0 stands for any port.
	_, listeningPort, _ := net.SplitHostPort(c.addrs[strings.TrimSuffix(l.key, ".listen")])
	if listeningPort != "" && (listeningPort == configuredPort || configuredPort == "0") {
		return newResult(levelOK, "%s: the node is listening", name)
	}
	switch err := l.bind(); {
	case errors.Is(err, syscall.EADDRINUSE):
		return newResult(levelFailure, "%s is used by another program", name).
			withAdvice(`Find it with "ss -lnp --%s sport = :%s" and stop it, or change %s.`, l.network, configuredPort, l.key)
	case errors.Is(err, fs.ErrPermission):
		return newResult(levelWarning, "%s needs privileges", name).
			withAdvice("Run Shoal as the systemd service, or use a port above 1023.")
	case err != nil:
		return newResult(levelFailure, "%s: %v", name, err).
			withAdvice("Set %s to an address of this machine, or to :%s.", l.key, configuredPort)
	case c.running:
		return newResult(levelWarning, "%s: the running node does not listen here", name).
			withAdvice("Restart the node, or pass this command the node's configuration.")
	}
	return newResult(levelOK, "%s is free", name)
}

// bind opens the socket and closes it again.
func (l listener) bind() (err error) {
	var socket io.Closer
	if l.network == "udp" {
		socket, err = net.ListenPacket(l.network, l.address)
	} else {
		socket, err = net.Listen(l.network, l.address)
	}
	if err != nil {
		return err
	}
	return socket.Close()
}

// hostnames returns the distinct DNS names found in the given hosts and URLs. It omits IP
// addresses.
func hostnames(hosts []string, urls ...string) []string {
	hosts = slices.Clone(hosts)
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(h string) bool { return h == "" || net.ParseIP(h) != nil })
}

// checkDNS resolves the names in the configuration. A node does not depend on any other name.
func (c *checker) checkDNS(ctx context.Context) (results []result) {
	for _, host := range hostnames(c.cfg.TLS.Hosts, c.cfg.PublicURL, c.cfg.Cluster.URL, c.cfg.S3.Endpoint) {
		results = append(results, c.checkHostname(ctx, host))
	}
	if results == nil {
		return []result{newResult(levelSkipped, "no hostname is configured")}
	}
	return results
}

func (c *checker) checkHostname(ctx context.Context, host string) result {
	if strings.HasSuffix(host, ".local") {
		return newResult(levelSkipped, "%s uses multicast DNS; try it from a viewer's device", host)
	}
	ctx, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	addrs, err := c.resolver.LookupHost(ctx, host)
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound {
		return newResult(levelFailure, "%s does not exist", host).withAdvice("Correct the name, or add an A or AAAA record for it.")
	}
	if err != nil {
		return newResult(levelFailure, "%v", err).withAdvice("Check the network connection and the servers in /etc/resolv.conf.")
	}
	return newResult(levelOK, "%s is %s", host, strings.Join(addrs, ", "))
}

// udpBufferSize is what quic-go requests for each direction.
const udpBufferSize = 7 << 20

func (c *checker) checkUDPBuffers() result {
	for _, name := range []string{"rmem_max", "wmem_max"} {
		text, _ := fs.ReadFile(c.root, "proc/sys/net/core/"+name)
		size, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err != nil {
			return newResult(levelSkipped, "cannot read net.core.%s", name)
		}
		if size < udpBufferSize {
			return newResult(levelWarning, "net.core.%s is %d; QUIC and WebRTC may lose packets under load", name, size).
				withAdvice(`Set net.core.rmem_max and net.core.wmem_max to %d in /etc/sysctl.d and run "sysctl --system".`, udpBufferSize)
		}
	}
	return newResult(levelOK, "at least %d MiB", udpBufferSize>>20)
}

// checkBBR checks that a process without privileges can select the BBR congestion controller.
func checkBBR(root fs.FS) result {
	const effect = "streams over the Internet may stall when packets are lost"
	available, _ := fs.ReadFile(root, "proc/sys/net/ipv4/tcp_available_congestion_control")
	allowed, err := fs.ReadFile(root, "proc/sys/net/ipv4/tcp_allowed_congestion_control")
	switch {
	case err != nil:
		return newResult(levelSkipped, "cannot read net.ipv4.tcp_allowed_congestion_control")
	case !slices.Contains(strings.Fields(string(available)), "bbr"):
		return newResult(levelWarning, "the kernel module tcp_bbr is not loaded; %s", effect).
			withAdvice(`Run "modprobe tcp_bbr" on the host, and list the module in /etc/modules-load.d.`)
	case !slices.Contains(strings.Fields(string(allowed)), "bbr"):
		return newResult(levelWarning, "only root may use BBR; %s", effect).
			withAdvice(`Add bbr to net.ipv4.tcp_allowed_congestion_control in /etc/sysctl.d and run "sysctl --system".`)
	}
	return newResult(levelOK, "available for TCP connections")
}
