package provision

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"
)

const (
	supplicantUnit = "shoal-wifi.service"         // joins a network as a client
	hostapdUnit    = "shoal-access-point.service" // runs the access point
)

// radio switches the wireless interface between client and access point. The interface cannot be
// both at once, because a client must follow its network's channel. Only Service.Run uses it.
type radio struct {
	sys    *System
	timing Timing

	iface        string       // the wireless interface's name; "" if the board has none
	fallbackOpen bool         // the access point is open because there was no network
	lastOnline   time.Time    // when the board last had a network or began to look for one
	retryAt      time.Time    // when to try the configured Wi-Fi again
	busyUntil    time.Time    // a client was using the access point; check again at this time
	applied      *radioConfig // nil until the radio is first configured
}

// radioConfig identifies the inputs of the generated configuration files. The files are regenerated
// only when this value changes.
type radioConfig struct {
	iface    string
	unit     string // the systemd unit to run: supplicantUnit, hostapdUnit, or "" for neither
	revision int    // revision of the network settings, or failedRevision
}

// failedRevision marks a failed attempt. It equals no real revision, so reconcile tries again.
const failedRevision = -1

// restartSearch makes the radio look for a network again.
func (r *radio) restartSearch() { r.fallbackOpen, r.lastOnline = false, time.Now() }

// offlineTooLong reports whether the board has had no network for the whole fallback delay.
func (r *radio) offlineTooLong() bool { return time.Since(r.lastOnline) >= r.timing.AccessPointDelay }

// selectInterface keeps the wireless interface that is in use, or else takes the first one. It
// reports whether the board has one.
func (r *radio) selectInterface(ctx context.Context, interfaces []Interface) (Interface, bool) {
	for _, candidate := range interfaces {
		if candidate.Wireless && candidate.Name == r.iface {
			return candidate, true
		}
	}
	for _, candidate := range interfaces {
		if candidate.Wireless {
			r.iface = candidate.Name
			r.sys.replaceSharedMAC(ctx, candidate)
			r.restartSearch()
			return candidate, true
		}
	}
	r.iface = ""
	return Interface{}, false
}

// reconcile decides what the radio should do now and configures it.
func (r *radio) reconcile(ctx context.Context, n Network, revision int, interfaces []Interface) (WiFiState, error) {
	wireless, hasRadio := r.selectInterface(ctx, interfaces)
	online := slices.ContainsFunc(interfaces, Interface.online)
	if online {
		r.lastOnline = time.Now()
	}
	if hasRadio {
		r.updateFallback(ctx, n, online)
	}

	state, want := WiFiIdle, radioConfig{iface: r.iface, revision: revision}
	switch {
	case !hasRadio:
		state = WiFiAbsent
	case r.fallbackOpen || n.accessPointMode() == AccessPointAlways:
		state, want.unit = WiFiAccessPoint, hostapdUnit
	case n.joinsWiFi() && wireless.online():
		state, want.unit = WiFiConnected, supplicantUnit
	case n.joinsWiFi():
		state, want.unit = WiFiConnecting, supplicantUnit
	}
	neverHadRadio := r.applied == nil && !hasRadio
	isApplied := r.applied != nil && *r.applied == want
	if neverHadRadio || isApplied {
		return state, nil
	}
	if err := r.apply(ctx, n, want); err != nil {
		r.applied = &radioConfig{revision: failedRevision}
		return state, err
	}
	r.applied = &want
	if want.unit == supplicantUnit {
		r.lastOnline = time.Now() // the connection timeout starts once wpa_supplicant runs
	}
	return state, nil
}

// updateFallback opens the access point once the board has been offline too long. It closes the
// access point again when there is a network or a Wi-Fi retry is due, unless a client is connected.
func (r *radio) updateFallback(ctx context.Context, n Network, online bool) {
	now := time.Now()
	switch {
	case n.accessPointMode() != AccessPointAuto:
		r.fallbackOpen = false
	case !r.fallbackOpen:
		// The fallback access point is closed. Open it if the board has been offline too long.
		// retryAt is pushed ahead on every call, so it counts from the moment of opening.
		r.fallbackOpen = r.offlineTooLong()
		r.retryAt = now.Add(r.timing.WiFiRetryInterval)
	case now.Before(r.busyUntil): // a client was connected a moment ago
	case online || n.joinsWiFi() && !now.Before(r.retryAt):
		// The access point is open, but the board has a network again, or it is time to retry the
		// configured Wi-Fi. Close the access point, unless iw lists a connected client ("station").
		stations, err := r.sys.runWithTimeout(ctx, "iw", "dev", r.iface, "station", "dump")
		if err == nil && bytes.Contains(stations, []byte("Station ")) {
			r.busyUntil = now.Add(r.timing.AccessPointDelay)
		} else {
			r.restartSearch()
		}
	}
}

// apply stops the unit that is not wanted, rewrites the files and starts the wanted unit.
func (r *radio) apply(ctx context.Context, n Network, want radioConfig) error {
	unwanted := slices.DeleteFunc([]string{supplicantUnit, hostapdUnit}, func(u string) bool { return u == want.unit })
	if _, err := r.sys.runWithTimeout(ctx, "systemctl", append([]string{"stop"}, unwanted...)...); err != nil {
		return err
	}
	var networkdConfig string
	files := map[string]string{}
	switch want.unit {
	case supplicantUnit:
		const isPrimary = true // a static address belongs to Wi-Fi while the board joins a network
		networkdConfig = clientNetwork(n, want.iface, isPrimary, wifiMetric)
		files[supplicantFile], files[supplicantEnvFile] = supplicantConfig(n.WiFi), "INTERFACE="+want.iface+"\n"
	case hostapdUnit:
		networkdConfig = accessPointNetwork(want.iface)
		files[hostapdFile] = hostapdConfig(n, want.iface)
	}
	// "start" leaves a running unit alone, so that an unrelated change, such as a new DNS server,
	// disconnects nobody. The unit is restarted only if its own files have changed.
	verb := "start"
	lastAttemptFailed := r.applied != nil && r.applied.revision == failedRevision
	if lastAttemptFailed {
		verb = "restart" // the failed attempt may have written the files
	}
	errs := []error{r.sys.writeOrRemove(wirelessNetworkFile, networkdConfig, 0o644)}
	for name, content := range files {
		changed, err := r.sys.writeFile(name, []byte(content), 0o600)
		errs = append(errs, err)
		if changed {
			verb = "restart"
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	_, err := r.sys.runWithTimeout(ctx, "networkctl", "reload")
	if err == nil && want.unit != "" {
		_, err = r.sys.runWithTimeout(ctx, "systemctl", verb, want.unit)
	}
	return err
}
