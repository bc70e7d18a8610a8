package appliance

import (
	"context"

	"shoal/internal/api"
	"shoal/internal/api/payload"
)

// CaptureOperations returns the route that lists capture devices. If the devices function is nil,
// the list is empty.
func CaptureOperations(devices func(context.Context) []payload.CaptureNode) []api.Operation {
	op := api.Operation{
		ID:      "listCaptureDevices",
		Method:  "GET",
		Path:    "/capture/devices",
		Access:  api.Admin,
		Summary: "List the sound cards and cameras of every node.",
	}
	return []api.Operation{api.Handle(op, func(c *api.Call, _, _ *api.None) (payload.CaptureNodes, error) {
		if devices == nil {
			return payload.CaptureNodes{Nodes: []payload.CaptureNode{}}, nil
		}
		return payload.CaptureNodes{Nodes: devices(c.Context())}, nil
	})}
}
