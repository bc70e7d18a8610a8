// Package nodesettings carries a node's network and Internet settings through a backup and a restore.
package nodesettings

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/config"
	"shoal/internal/sys/atomicfile"
)

// settingsFile is what a backup holds of the settings that are outside the replicated state.
type settingsFile struct {
	Network  json.RawMessage `json:"network,omitempty"`
	Internet json.RawMessage `json:"internet,omitempty"`
}

// restoredSettingsPath is in the cluster's directory, which a restore moves into place as a whole.
func restoredSettingsPath(dataDir string) string {
	return filepath.Join(dataDir, "cluster", "restored-settings.json")
}

// Export returns the settings for a backup. It leaves out unreadable settings, which must not
// prevent a backup.
func Export(cfg *config.Config, log *slog.Logger) string {
	network, networkErr := netconfig.Export(cfg)
	names, internetErr := internet.Export(cfg.Data)
	text, err := json.Marshal(settingsFile{Network: network, Internet: names})
	if err := errors.Join(networkErr, internetErr, err); err != nil {
		log.Warn("backup lacks network settings", "error", err)
	}
	return string(text)
}

// Stage keeps a backup's settings for Adopt. Backups before 0.6.0 have none.
func Stage(dataDir, settings string) error {
	if settings == "" {
		return nil
	}
	return atomicfile.Write(restoredSettingsPath(dataDir), []byte(settings), 0o600)
}

// Adopt hands a restored backup's settings to their packages, before those read their files.
func Adopt(dataDir string) error {
	text, err := os.ReadFile(restoredSettingsPath(dataDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var restored settingsFile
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
