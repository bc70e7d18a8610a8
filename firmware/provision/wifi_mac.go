package provision

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"net"
	"os"
)

// sharedMAC is the placeholder address in the settings of the Raspberry Pi's Wi-Fi firmware. Every
// Pi 5 uses this same address unless its device tree supplies one. An update cannot fix that,
// because it does not replace the device tree on the card, so the address is changed at run time.
const sharedMAC = "b8:27:eb:74:f2:6c"

// identityFiles tell boards apart. The serial number comes first, because a copied card has the
// same machine ID.
var identityFiles = []string{"/sys/firmware/devicetree/base/serial-number", "/etc/machine-id"}

// replaceSharedMAC gives a radio its own address if it has sharedMAC. Call it before the radio is
// used. It only logs a failure, because the shared address works for one board in a network.
func (s *System) replaceSharedMAC(ctx context.Context, radio Interface) {
	if radio.MAC != sharedMAC {
		return
	}
	mac, err := s.boardMAC()
	if err == nil {
		_, err = s.runWithTimeout(ctx, "ip", "link", "set", "dev", radio.Name, "address", mac.String())
	}
	if err != nil {
		s.Log.Warn("failed to replace the shared Wi-Fi hardware address", "error", err)
	}
}

// boardMAC returns an address that is the same at each boot, and differs between boards.
func (s *System) boardMAC() (net.HardwareAddr, error) {
	const multicastBit, localBit = 0x01, 0x02
	for _, name := range identityFiles {
		identity, _ := os.ReadFile(s.path(name))
		if len(bytes.Trim(identity, "0\x00\n")) == 0 {
			continue // missing, empty or all zeros
		}
		checksum := sha256.Sum256(append([]byte("shoal wifi "), identity...))
		checksum[0] = checksum[0]&^multicastBit | localBit
		return checksum[:6], nil
	}
	return nil, errors.New("the board has neither a serial number nor a machine ID")
}
