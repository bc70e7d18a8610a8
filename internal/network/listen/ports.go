package listen

import (
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
)

// portsFile passes the listeners' ports from a node that is restarting to the restarted node.
const portsFile = "restart-ports.json"

// SavePorts stores the listeners' ports in the data directory, for TakePorts.
func SavePorts(dataDir string, listeners map[string]net.Addr) error {
	ports := map[string]uint16{}
	for name, addr := range listeners {
		if a, ok := addr.(interface{ AddrPort() netip.AddrPort }); ok {
			ports[name] = a.AddrPort().Port()
		}
	}
	text, err := json.Marshal(ports)
	return errors.Join(err, os.WriteFile(filepath.Join(dataDir, portsFile), text, 0o600))
}

// TakePorts returns the ports that SavePorts stored, by listener name, and deletes them, so that
// they apply to one start only. It returns nil if there are none.
func TakePorts(dataDir string) (ports map[string]uint16) {
	path := filepath.Join(dataDir, portsFile)
	if text, err := os.ReadFile(path); err == nil {
		// Errors do not matter, because the ports are only a preference.
		_ = json.Unmarshal(text, &ports)
		_ = os.Remove(path)
	}
	return ports
}
