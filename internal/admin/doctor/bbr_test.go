package doctor

import (
	"testing"
	"testing/fstest"
)

func TestCheckBBR(t *testing.T) {
	check := func(available, allowed string) result {
		return checkBBR(fstest.MapFS{
			"proc/sys/net/ipv4/tcp_available_congestion_control": {Data: []byte(available)},
			"proc/sys/net/ipv4/tcp_allowed_congestion_control":   {Data: []byte(allowed)},
		})
	}
	expect(t, check("reno cubic bbr\n", "reno cubic bbr\n"), levelOK, "available")
	expect(t, check("reno cubic\n", "reno cubic\n"), levelWarning, "tcp_bbr is not loaded")
	expect(t, check("reno cubic bbr\n", "reno cubic\n"), levelWarning, "only root")
	expect(t, checkBBR(fstest.MapFS{}), levelSkipped, "cannot read")
}
