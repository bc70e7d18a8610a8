package netconfig

import (
	"encoding/json"
	"os"
	"path/filepath"

	"shoal/internal/config"
	"shoal/internal/sys/atomicfile"
)

// restoredFileName holds the settings from a restored backup. They are only offered, because they
// open ports and may name a domain that still leads to the old server.
const restoredFileName = "network-restored.json"

// RestoredSettings are the settings of the node that made a restored backup.
type RestoredSettings struct {
	Protocols  []RestoredProtocol `json:"protocols" doc:"Those that were on."`
	HTTPSMode  string             `json:"httpsMode" enum:"off,local,public"`
	HTTPSPort  int                `json:"httpsPort"`
	Email      string             `json:"email"`
	PublicURL  string             `json:"publicUrl"`
	Federation bool               `json:"federation"`
}

// RestoredProtocol is a protocol in RestoredSettings.
type RestoredProtocol struct {
	Name string `json:"name"`
	Port int    `json:"port"`
}

// Export returns a node's confirmed settings, for a backup.
func Export(base *config.Config) (json.RawMessage, error) {
	f, err := readSettings(base)
	if err != nil {
		return nil, err
	}
	return json.Marshal(f.Settings)
}

// Restore stores the result of Export, for an administrator to apply. It changes no setting.
func Restore(dataDir string, exported json.RawMessage) error {
	return atomicfile.Write(filepath.Join(dataDir, restoredFileName), exported, 0o600)
}

// restored returns the settings that Restore has stored, or nil if there are none or they are in use.
func (s *Store) restored() *RestoredSettings {
	var old settings
	text, err := os.ReadFile(filepath.Join(s.base.Data, restoredFileName))
	if err != nil {
		return nil
	}
	if json.Unmarshal(text, &old) != nil || old.equal(s.wanted()) {
		return nil
	}
	r := &RestoredSettings{
		Protocols:  []RestoredProtocol{},
		HTTPSMode:  httpsOff,
		Email:      old.Email,
		PublicURL:  old.PublicURL,
		Federation: !old.NoFederation,
	}
	if port, on := old.Ports[https.name]; on {
		r.HTTPSMode, r.HTTPSPort = old.Certificate, port
	}
	for _, l := range protocols {
		if port, on := old.Ports[l.name]; on {
			r.Protocols = append(r.Protocols, RestoredProtocol{Name: l.name, Port: port})
		}
	}
	return r
}
