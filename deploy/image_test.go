//go:build linux

package deploy

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// pi5Tree is the source of a minimal device tree. It takes the root's names and the pin controller's.
const pi5Tree = `/dts-v1/;
/ {
	compatible = %s;
	soc@107c000000 { pinctrl { compatible = %q; }; };
	aliases { };
	mmc { wifi@1 { compatible = "brcm,bcm4329-fmac"; }; };
	ethernet { ethernet-phy@1 { reg = <1>; }; };
};`

// imageParts holds small stand-ins for the directories that kernel.sh makes from Debian's packages.
// The names in them are those of Linux 7.3, U-Boot 2025.01 and firmware-brcm80211 20250410.
type imageParts struct{ root, loader, card string }

func writeImageFile(t *testing.T, path, content string) {
	t.Helper()
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	assert.NoError(t, err)
	err = os.WriteFile(path, []byte(content), 0o644)
	assert.NoError(t, err)
}

func compileTree(t *testing.T, path, source string) {
	t.Helper()
	writeImageFile(t, path+".dts", source)
	run(t, "dtc", "-q", "-O", "dtb", "-o", path, path+".dts")
}

// newPi5Card runs pi.sh for the pi5 image.
func newPi5Card(t *testing.T) imageParts {
	for _, program := range []string{"dtc", "fdtoverlay", "modinfo", "objcopy", "perl"} {
		testenv.Program(t, program)
	}
	p := imageParts{root: t.TempDir(), loader: t.TempDir(), card: t.TempDir()}

	compileTree(t, p.loader+"/dtb/bcm2712-rpi-5-b.dtb",
		fmt.Sprintf(pi5Tree, `"raspberrypi,5-model-b", "brcm,bcm2712"`, "brcm,bcm2712c0-pinctrl"))
	compileTree(t, p.loader+"/dtb/bcm2712-d-rpi-5-b.dtb",
		fmt.Sprintf(pi5Tree, `"raspberrypi,5-model-b-d0", "brcm,bcm2712-d0"`, "brcm,bcm2712d0-pinctrl"))
	environment := "bootcmd=" + strings.Repeat("x", 200) + "\x00\x00"
	writeImageFile(t, p.loader+"/usr/lib/u-boot/rpi_arm64/u-boot.bin", "\x00brcm,bcm2712\x00brcm,bcm2712-pm\x00"+environment)
	writeImageFile(t, p.loader+"/usr/share/doc/raspi-firmware/copyright", "license")

	kernelHeader := make([]byte, 64)
	binary.LittleEndian.PutUint32(kernelHeader[16:], 40<<20)
	copy(kernelHeader[56:], "ARM\x64")
	writeImageFile(t, p.root+"/boot/vmlinuz", string(kernelHeader))
	writeImageFile(t, p.root+"/boot/initrd.img", "initramfs")
	for _, suffix := range []string{"bin", "clm_blob", "raspberrypi,5-model-b.txt"} {
		writeImageFile(t, p.root+"/usr/lib/firmware/brcm/brcmfmac43455-sdio."+suffix, "firmware")
	}
	driver := p.root + "/usr/lib/modules/brcmfmac.ko"
	writeImageFile(t, driver, "firmware=brcm/brcmfmac43455-sdio.bin\x00")
	run(t, "objcopy", "-I", "binary", "-O", "elf64-little", "--rename-section", ".data=.modinfo", driver)

	run(t, "../firmware/image/pi.sh", "pi5", p.loader, p.card)
	return p
}

func TestPi5CardSupportsBothChips(t *testing.T) {
	p := newPi5Card(t)
	run(t, "../firmware/image/check.sh", "pi5", p.root, p.card)

	pins := run(t, "fdtget", p.card+"/bcm2712d0-rpi-5-b.dtb", "/soc@107c000000/pinctrl", "compatible")
	if strings.TrimSpace(pins) != "brcm,bcm2712d0-pinctrl" {
		t.Errorf("the D0 tree has the pin controller %q", pins)
	}
}

func TestPi5CardDisablesEnergyEfficientEthernet(t *testing.T) {
	p := newPi5Card(t)
	for _, tree := range []string{"/bcm2712-rpi-5-b.dtb", "/bcm2712d0-rpi-5-b.dtb"} {
		names := run(t, "fdtget", "-p", p.card+tree, "/ethernet/ethernet-phy@1")
		if !strings.Contains(names, "eee-broken-100tx") || !strings.Contains(names, "eee-broken-1000t") {
			t.Errorf("the PHY in %s has the properties %q", tree, names)
		}
	}
}

func TestImageCheckNeedsWiFiAddress(t *testing.T) {
	p := newPi5Card(t)
	tree := p.card + "/bcm2712d0-rpi-5-b.dtb"
	original, err := os.ReadFile(tree)
	assert.NoError(t, err)
	for name, edit := range map[string][]string{
		"no alias":            {"-d", tree, "/aliases", "wifi0"},
		"alias of other node": {"-t", "s", tree, "/aliases", "wifi0", "/ethernet"},
		"no address":          {"-d", tree, "/mmc/wifi@1", "local-mac-address"},
		"fixed address":       {"-t", "bx", tree, "/mmc/wifi@1", "local-mac-address", "2", "0", "0", "0", "0", "1"},
	} {
		writeImageFile(t, tree, string(original))
		run(t, "fdtput", edit...)
		report, err := testenv.Command(t, "../firmware/image/check.sh", "pi5", p.root, p.card).CombinedOutput()
		const want = "image: bcm2712d0-rpi-5-b: every board would have the same Wi-Fi address\n"
		if err == nil || string(report) != want {
			t.Errorf("%s: got %v, %q; want a failure with %q", name, err, report, want)
		}
	}
}

func TestImageCheckAppliesOverlay(t *testing.T) {
	for _, tc := range []struct{ name, compatible, want string }{
		{
			name:       "unknown chip",
			compatible: `"raspberrypi,5-model-b", "brcm,bcm2712-d0"`,
			want:       "U-Boot does not know the chip brcm,bcm2712-d0",
		},
		{
			name:       "prefix of a known chip",
			compatible: `"raspberrypi,5-model-b", "brcm,bcm271"`,
			want:       "U-Boot does not know the chip brcm,bcm271",
		},
		{
			name:       "board without Wi-Fi settings",
			compatible: `"raspberrypi,5-model-b-d0", "brcm,bcm2712-d0", "brcm,bcm2712"`,
			want:       "the Wi-Fi firmware brcmfmac43455-sdio.txt is missing for raspberrypi,5-model-b-d0",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := newPi5Card(t)
			overlay := fmt.Sprintf("/dts-v1/; /plugin/; &{/} { compatible = %s; };", tc.compatible)
			compileTree(t, p.card+"/overlays/bcm2712d0.dtbo", overlay)

			check := exec.CommandContext(t.Context(), "../firmware/image/check.sh", "pi5", p.root, p.card)
			report, err := check.CombinedOutput()
			want := "image: bcm2712-rpi-5-b with bcm2712d0: " + tc.want + "\n"
			if err == nil || string(report) != want {
				t.Errorf("got %v, %q; want a failure with %q", err, report, want)
			}
		})
	}
}
