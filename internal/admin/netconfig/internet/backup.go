package internet

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"shoal/internal/sys/damage"
)

// Export returns a node's settings for a backup, with the DNS service's credentials. It returns nil
// if the node has no name.
func Export(dataDir string) (json.RawMessage, error) {
	s, err := readSettings(dataDir)
	if err != nil {
		return nil, err
	}
	if s.Account.Name == "" {
		return nil, nil
	}
	return json.Marshal(s)
}

// Restore gives a stopped node the DNS name and the credentials from Export, unless the node has a
// name. The node stays closed to the Internet, and does not update the name's address, until an
// administrator opens it. The reason is that the old server may still be in use.
func Restore(dataDir string, exported json.RawMessage) error {
	var old settings
	if err := json.Unmarshal(exported, &old); err != nil {
		return fmt.Errorf("read Internet settings: %w", err)
	}
	if own, err := readSettings(dataDir); err == nil && own.Account.Name != "" {
		return nil
	}
	next := settings{Account: old.Account}
	// An empty Access means that the node was never opened. If the old server was, the router may
	// still forward its port, and accessClosed makes Shield refuse those clients.
	if old.Access != "" {
		next.Access = accessClosed
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	return damage.WriteFile(filepath.Join(dataDir, fileName), append(text, '\n'))
}
