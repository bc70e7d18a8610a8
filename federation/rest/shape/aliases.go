package shape

import (
	"shoal/internal/api"
	"shoal/internal/api/appliance"
	"shoal/internal/api/cluster"
	"shoal/internal/api/payload"
	"shoal/internal/live/capacity"
)

// These types have moved to the packages that implement their routes. The aliases exist for
// compatibility with earlier releases.
type (
	Capacity     = capacity.Report
	Uplink       = capacity.Uplink
	InvalidParam = api.InvalidParam
	JobStatus    = api.JobStatus
	Problem      = api.Problem

	Board            = appliance.Board
	BoardClock       = appliance.BoardClock
	BoardDisk        = appliance.BoardDisk
	BoardPower       = appliance.BoardPower
	Claim            = appliance.Claim
	Network          = appliance.Network
	NetworkChange    = appliance.NetworkChange
	NetworkInterface = appliance.NetworkInterface
	NetworkSettings  = appliance.NetworkSettings
	NewRollout       = appliance.NewRollout
	UpdateAttempt    = appliance.UpdateAttempt
	UpdateBundle     = appliance.UpdateBundle
	UpdateError      = appliance.UpdateError
	UpdateNode       = appliance.UpdateNode
	UpdateRollout    = appliance.UpdateRollout
	UpdateStep       = appliance.UpdateStep
	UpdateTransfer   = appliance.UpdateTransfer
	Updates          = appliance.Updates

	CreatedJoinToken = cluster.CreatedJoinToken
	JoinToken        = cluster.JoinToken
	NewJoinToken     = cluster.NewJoinToken
	NodeHolder       = cluster.NodeHolder
	NodeLink         = cluster.NodeLink
	NodeLive         = cluster.NodeLive
	NodeLoad         = cluster.NodeLoad
	NodeState        = cluster.NodeState
	Nodes            = cluster.Nodes
	Server           = cluster.Server
	ServerChoice     = cluster.ServerChoice
	ServerRequest    = cluster.ServerRequest
	Servers          = cluster.Servers

	CaptureDevice    = payload.CaptureDevice
	CaptureNode      = payload.CaptureNode
	CaptureNodes     = payload.CaptureNodes
	CaptureSetting   = payload.CaptureSetting
	FloatingIP       = payload.FloatingIP
	FloatingIPNode   = payload.FloatingIPNode
	FloatingIPStatus = payload.FloatingIPStatus
	LadderSetting    = payload.LadderSetting
)
