package appliance

import "time"

// Board describes the machine that a node runs on.
type Board struct {
	Node         string      `json:"node" doc:"Node ID."`
	Appliance    bool        `json:"appliance" doc:"Whether the node runs the appliance image. The other board endpoints require it."`
	HelperError  string      `json:"helperError" doc:"Why the appliance's privileged helper did not respond; empty if it did."`
	Model        string      `json:"model" doc:"Board model. Text fields are empty if unknown."`
	System       string      `json:"system" doc:"Operating system."`
	Image        string      `json:"image" doc:"Name and version of the system image."`
	Kernel       string      `json:"kernel"`
	Version      string      `json:"version" doc:"Shoal's version."`
	Uptime       int64       `json:"uptime" doc:"Seconds since boot; 0 if unknown."`
	Temperature  *float64    `json:"temperature" doc:"Degrees Celsius; null if there is no sensor."`
	Undervoltage *bool       `json:"undervoltage" doc:"Whether the supply voltage was too low in the last 2 s; null if unknown."`
	Throttled    *bool       `json:"throttled" doc:"Whether heat or low voltage slows the CPU; null if unknown."`
	Disks        []BoardDisk `json:"disks"`
	Time         time.Time   `json:"time" doc:"The system clock."`
	Synchronized *bool       `json:"synchronized" doc:"Whether a time server controls the clock; null if unknown."`
	Streams      int         `json:"streams" doc:"Number of live streams that the node ingests or relays."`
	Uploads      int         `json:"uploads" doc:"Number of broadcasts that the node has not finished sending to its public server."`
}

// BoardDisk is a physical block device.
type BoardDisk struct {
	Name    string `json:"name"`
	Written int64  `json:"written" doc:"Bytes written since boot."`
}

// BoardPower is the body of a reboot or shutdown.
type BoardPower struct {
	Force bool `json:"force" doc:"Proceed even if live streams are running on the node, or uploads are unfinished."`
}

// BoardClock is the body that sets the clock.
type BoardClock struct {
	UnixMilli int64 `json:"unixMilli" rule:"required" doc:"The current time, in milliseconds since 1970-01-01 UTC."`
}

// NetworkSettings are a board's network settings, apart from passwords.
type NetworkSettings struct {
	Name            string   `json:"name" doc:"Host name. The board answers to NAME.local."`
	WiFiName        string   `json:"wifiName" doc:"The Wi-Fi network to join; empty for none."`
	WiFiCountry     string   `json:"wifiCountry" doc:"ISO 3166-1 country code, such as FR; may be empty."`
	Address         string   `json:"address" doc:"Static address with a prefix length, such as 192.168.1.10/24; empty for DHCP."`
	Gateway         string   `json:"gateway"`
	DNS             []string `json:"dns"`
	AccessPointMode string   `json:"accessPointMode" rule:"required" enum:"auto,always,off" doc:"auto opens the access point while the board has no network."`
	AccessPointName string   `json:"accessPointName" doc:"Empty for the host name."`
}

// NetworkChange replaces all network settings.
type NetworkChange struct {
	NetworkSettings
	WiFiPassword        *string `json:"wifiPassword" doc:"Omit it to keep the stored password. Empty means an open network."`
	AccessPointPassword *string `json:"accessPointPassword" doc:"Omit it to keep the stored password. Without one, the access point does not open."`
}

// Network holds a board's network settings and their current state.
type Network struct {
	NetworkSettings
	HasWiFiPassword        bool               `json:"hasWifiPassword"`
	HasAccessPointPassword bool               `json:"hasAccessPointPassword"`
	WiFiState              string             `json:"wifiState" enum:"absent,idle,connecting,connected,accessPoint"`
	Interfaces             []NetworkInterface `json:"interfaces"`
}

// NetworkInterface is a wired or wireless interface.
type NetworkInterface struct {
	Name      string   `json:"name"`
	Wireless  bool     `json:"wireless"`
	Connected bool     `json:"connected"`
	MAC       string   `json:"mac"`
	Addresses []string `json:"addresses" doc:"With prefix lengths."`
}
