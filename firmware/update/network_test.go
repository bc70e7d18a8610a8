package update_test

import (
	"strings"
	"testing"
	"time"

	"shoal/firmware/provision"
	"shoal/firmware/update"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/updatetest"
)

func TestTrialChecksNetwork(t *testing.T) {
	type interfaces = []provision.Interface
	var (
		cable       = provision.Interface{Connected: true, Addresses: []string{"fe80::1/64", "192.168.1.5/24"}}
		noCarrier   = provision.Interface{Addresses: cable.Addresses}
		linkLocal   = provision.Interface{Connected: true, Addresses: []string{"169.254.3.4/16"}}
		wifi        = provision.Interface{Wireless: true, Connected: true, Addresses: []string{"2001:db8::5/64"}}
		accessPoint = provision.Interface{Wireless: true, Connected: true, Addresses: []string{"fe80::2/64", "10.42.0.1/24"}}
	)
	signer := updatetest.NewSigner(t)
	bundle := signer.Bundle("pi5", "2", 20_000)
	for _, tt := range []struct {
		name          string
		before, after interfaces // before is nil if the previous release recorded nothing
		neighbor      bool
		problem       string // empty if the update is committed
	}{
		{"cable kept", interfaces{cable}, interfaces{cable}, false, ""},
		{"cable lost", interfaces{cable}, interfaces{noCarrier}, false, "lost the network"},
		{"DHCP lost", interfaces{cable}, interfaces{linkLocal}, true, "lost the network"},
		{"Wi-Fi lost", interfaces{wifi}, interfaces{accessPoint}, true, "lost the network"},
		{"access point kept", interfaces{accessPoint}, interfaces{accessPoint}, false, ""},
		{"access point lost", interfaces{accessPoint}, interfaces{}, false, "lost the network"},
		{"never connected", interfaces{}, interfaces{}, false, ""},
		{"unrecorded with cable", nil, interfaces{cable}, false, ""},
		{"unrecorded and offline", nil, interfaces{noCarrier}, false, "no network"},
		{"unrecorded with unused access point", nil, interfaces{noCarrier, accessPoint}, false, "no network"},
		{"unrecorded with used access point", nil, interfaces{noCarrier, accessPoint}, true, ""},
		{"unrecorded with direct cable", nil, interfaces{linkLocal}, true, ""},
		{"unrecorded without Ethernet port", nil, interfaces{accessPoint}, true, "Ethernet port"},
	} {
		t.Log(tt.name)
		board := signer.NewBoard("pi5", "1")
		board.HasNeighbor = tt.neighbor
		if tt.before != nil {
			board.Interfaces = func() (interfaces, error) { return tt.before, nil }
		}
		board.Boot()
		board.Install(bundle)

		board.Interfaces = func() (interfaces, error) { return tt.after, nil }
		if tt.problem != "" {
			board.TrialTimeout = time.Second
		}
		board.Boot()
		last := board.Await("the trial ends", func(s update.Status) bool {
			assert.NoError(t, board.Client().Report(t.Context(), update.Health{Instance: "one"}))
			return !s.Last.State.Active()
		}).Last
		if (last.State == update.Committed) != (tt.problem == "") || last.Error != nil && !strings.Contains(last.Error.Message, tt.problem) {
			t.Errorf("%s: state %s, error %v; want problem %q", tt.name, last.State, last.Error, tt.problem)
		}
	}
}
