package shape

import (
	"shoal/internal/api"
	"shoal/internal/api/appliance"
	"shoal/internal/api/payload"
	"shoal/internal/live/capacity"
)

// Aliases of types that are declared with their routes.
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

	CaptureDevice    = payload.CaptureDevice
	CaptureNode      = payload.CaptureNode
	CaptureNodes     = payload.CaptureNodes
	CaptureSetting   = payload.CaptureSetting
	FloatingIP       = payload.FloatingIP
	FloatingIPNode   = payload.FloatingIPNode
	FloatingIPStatus = payload.FloatingIPStatus
	LadderSetting    = payload.LadderSetting
)
