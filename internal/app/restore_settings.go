package app

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/sys/atomicfile"
)

// nodeSettings is what a backup holds of the settings that are outside the replicated state.
type nodeSettings struct {
	Network  json.RawMessage `json:"network,omitempty"`
	Internet json.RawMessage `json:"internet,omitempty"`
}

// restoredSettingsPath is in the cluster's directory, which a restore moves into place as a whole.
func restoredSettingsPath(dataDir string) string {
	return filepath.Join(dataDir, "cluster", "restored-settings.json")
}

// exportSettings leaves out unreadable settings, which must not prevent a backup.
func (n *core) exportSettings() string {
	network, networkErr := netconfig.Export(n.cfg)
	names, internetErr := internet.Export(n.cfg.Data)
	text, err := json.Marshal(nodeSettings{Network: network, Internet: names})
	if err := errors.Join(networkErr, internetErr, err); err != nil {
		n.log.Warn("backup lacks network settings", "error", err)
	}
	return string(text)
}

// stageSettings keeps a backup's settings for adoptSettings. Backups before 0.6.0 have none.
func stageSettings(dataDir, settings string) error {
	if settings == "" {
		return nil
	}
	return atomicfile.Write(restoredSettingsPath(dataDir), []byte(settings), 0o600)
}

// adoptSettings hands a restored backup's settings to their packages, before those read their files.
func adoptSettings(dataDir string) error {
	text, err := os.ReadFile(restoredSettingsPath(dataDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var restored nodeSettings
	if err == nil {
		err = json.Unmarshal(text, &restored)
	}
	if err == nil && restored.Network != nil {
		err = netconfig.Restore(dataDir, restored.Network)
	}
	if err == nil && restored.Internet != nil {
		err = internet.Restore(dataDir, restored.Internet)
	}
	if err != nil {
		return err
	}
	return os.Remove(restoredSettingsPath(dataDir))
}
