// Package payload holds the request and reply types of capture devices, transcoding (the ladder)
// and the floating IP. These types share a package because package federation/rest/shape must keep
// exporting aliases for them, for compatibility. A new feature declares its types in its own
// package.
package payload

// CaptureNodes lists the capture devices of every node.
type CaptureNodes struct {
	Nodes []CaptureNode `json:"nodes"`
}

// CaptureNode lists the sound cards and cameras that are connected to one node.
type CaptureNode struct {
	ID        string          `json:"id"`
	Name      string          `json:"name"`
	Reachable bool            `json:"reachable" doc:"False if the node is offline or runs an older release."`
	Audio     []CaptureDevice `json:"audio"`
	Video     []CaptureDevice `json:"video"`
	Outputs   []CaptureDevice `json:"outputs,omitempty" doc:"Sound cards that can play a stream."`
	Denied    []string        `json:"denied" doc:"Device files that the node has no permission to open."`
}

// CaptureDevice is a sound card's input or output, or a camera.
type CaptureDevice struct {
	ID   string `json:"id" doc:"Stays the same after a reboot or replug."`
	Name string `json:"name"`
}

// CaptureSetting selects the devices that a stream captures.
type CaptureSetting struct {
	Node      string `json:"node" rule:"line,max=100" doc:"ID of the node that has the devices. The default is the node that handles the request."`
	Audio     string `json:"audio" rule:"line,max=400" doc:"ID of a sound card, or empty for no audio."`
	Video     string `json:"video" rule:"line,max=400" doc:"ID of a camera, or empty for no video."`
	Height    int64  `json:"height" rule:"min=0,max=2160" doc:"Maximum frame height in pixels. The default is 720."`
	FrameRate int64  `json:"frameRate" rule:"min=0,max=60" doc:"Maximum frames per second. The default is 30."`
	Gain      int64  `json:"gain,omitempty" rule:"min=-30,max=30" doc:"Added to the sound card's level, in dB."`
	Channels  string `json:"channels,omitempty" enum:"stereo,mono,left,right" doc:"Except for stereo, the default, both sides get the same audio: a mix, or one input."`
}

// LadderSetting selects the lower qualities that a stream is transcoded to.
type LadderSetting struct {
	Sizes []int64 `json:"sizes" narrow:"none" rule:"required,min=1,max=4" item:"min=72,max=1080" doc:"Length of the frame's shorter side in pixels, such as 360."`
}

// FloatingIP is an address on the local network that one healthy node holds.
type FloatingIP struct {
	Address string `json:"address" rule:"required,max=100" doc:"An unused IPv4 or IPv6 address in the nodes' subnet."`
	Name    string `json:"name" rule:"max=100" doc:"Its mDNS name; shoal-cluster.local if empty."`
}

// FloatingIPStatus is the floating IP as the answering node sees it.
type FloatingIPStatus struct {
	Address      string           `json:"address" doc:"Empty if there is none."`
	Name         string           `json:"name"`
	ConfiguredBy string           `json:"configuredBy" doc:"Name of the node whose configuration sets it; empty if it can be changed through the API."`
	Nodes        []FloatingIPNode `json:"nodes"`
}

// FloatingIPNode is one node's ability to hold the floating IP.
type FloatingIPNode struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Holder  bool   `json:"holder"`
	Problem string `json:"problem,omitempty" enum:"in_use,no_subnet,no_privilege,listener,ports,witness,removed,no_status,failed"`
	Detail  string `json:"detail,omitempty" doc:"The other device's MAC address for in_use, or the error for failed."`
}

// Credit names the origin of a relayed stream. Package ingest/pull stores it in the field "credit"
// of the setting "pull", where the player's route reads it.
type Credit struct {
	Name string `json:"name" narrow:"title"`
	URL  string `json:"url" narrow:"clear" doc:"The origin's page; may be empty."`
}
