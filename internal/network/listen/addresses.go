package listen

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"

	"shoal/internal/sys/atomicfile"
)

// AddressesFile is the file in the data directory that lists a running node's listen addresses.
const AddressesFile = "addresses.json"

// Addresses holds the addresses of a node's listeners by name. The zero value is empty. It is safe for
// concurrent use.
type Addresses struct{ byName sync.Map }

// Set records that a listener is open.
func (a *Addresses) Set(name string, addr net.Addr) { a.byName.Store(name, addr) }

// Delete records that a listener is closed.
func (a *Addresses) Delete(name string) { a.byName.Delete(name) }

// Get returns nil for a listener that is not open.
func (a *Addresses) Get(name string) net.Addr {
	value, _ := a.byName.Load(name)
	addr, _ := value.(net.Addr)
	return addr
}

// All returns a copy of the addresses.
func (a *Addresses) All() map[string]net.Addr {
	all := map[string]net.Addr{}
	for name := range a.byName.Range {
		all[name.(string)] = a.Get(name.(string))
	}
	return all
}

// WriteAddresses atomically writes addresses.json to the data directory, for example
// {"http":"127.0.0.1:8080","rtmp":"127.0.0.1:1935"}. Call it once all listeners are open.
func WriteAddresses(dataDir string, listeners map[string]net.Addr) error {
	named := make(map[string]string, len(listeners))
	for name, addr := range listeners {
		named[name] = Dialable(addr)
	}
	text, err := json.Marshal(named)
	if err != nil {
		return fmt.Errorf("write addresses file: %w", err)
	}
	if err := atomicfile.Write(filepath.Join(dataDir, AddressesFile), append(text, '\n'), 0o644); err != nil {
		return fmt.Errorf("write addresses file: %w", err)
	}
	return nil
}

// RemoveAddresses deletes addresses.json if it exists. Call it before listening and when the node
// stops.
func RemoveAddresses(dataDir string) error {
	if err := os.Remove(filepath.Join(dataDir, AddressesFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove addresses file: %w", err)
	}
	return nil
}

// Dialable returns addr in a form that local programs can dial. A wildcard address becomes
// loopback.
func Dialable(addr net.Addr) string {
	var ip net.IP
	var port int
	switch a := addr.(type) {
	case *net.TCPAddr:
		ip, port = a.IP, a.Port
	case *net.UDPAddr:
		ip, port = a.IP, a.Port
	default:
		return addr.String()
	}
	if ip != nil && !ip.IsUnspecified() {
		return addr.String()
	}
	// A socket on [::] accepts IPv4 too, because Go clears IPV6_V6ONLY.
	return net.JoinHostPort("127.0.0.1", fmt.Sprint(port))
}
