package main

import (
	"cmp"
	"os"

	tree "shoal"
	"shoal/internal/config"
)

// Build settings, which internal/tools/build.sh sets with the linker's -X flag.
var (
	// version overrides the version in the VERSION file.
	version string
	// sourceURL is where users can get this build's source code (AGPL-3.0, section 13).
	sourceURL string
	// updateURL is used if appliance.update_url is empty.
	updateURL string
	// updateCertificate verifies the update manifest, except on an appliance. It is DER in base64.
	updateCertificate string
)

func init() { version = cmp.Or(version, tree.Version()) }

// updateKeyring returns the PEM certificates that verify the update manifest. An appliance uses the
// keyring with which RAUC, its update installer, verifies system images. Other nodes use the
// certificate that is built into the program.
func updateKeyring(cfg *config.Config) []byte {
	isAppliance := cfg.Appliance.Helper != ""
	if isAppliance {
		// If the file cannot be read, the keyring is empty and the node offers no check for
		// updates.
		keyring, _ := os.ReadFile("/etc/rauc/keyring.pem")
		return keyring
	}
	return []byte("-----BEGIN CERTIFICATE-----\n" + updateCertificate + "\n-----END CERTIFICATE-----\n")
}
