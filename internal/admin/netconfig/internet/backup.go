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

// Restore gives a stopped node the name and the credentials from Export, unless it has a name. The
// node is closed, and updates no name until an administrator opens it. The old server may still be
// in use, and the router may still forward its port.
func Restore(dataDir string, exported json.RawMessage) error {
	var old settings
	if err := json.Unmarshal(exported, &old); err != nil {
		return fmt.Errorf("read Internet settings: %w", err)
	}
	if own, err := readSettings(dataDir); err == nil && own.Account.Name != "" {
		return nil
	}
	next := settings{Account: old.Account}
	if old.Access != "" {
		next.Access = accessClosed
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	return damage.WriteFile(filepath.Join(dataDir, fileName), append(text, '\n'))
}
