package rest

import (
	"shoal/federation/rest/shape"
	"shoal/internal/api"
)

func (a *API) captureCalls() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID: "listCaptureDevices", Method: "GET", Path: "/capture/devices", Access: api.Admin,
			Summary: "List the sound cards and cameras of every node.",
		}, func(c *call, _, _ *None) (shape.CaptureNodes, error) {
			if a.CaptureDevices == nil {
				return shape.CaptureNodes{Nodes: []shape.CaptureNode{}}, nil
			}
			return shape.CaptureNodes{Nodes: a.CaptureDevices(c.Context())}, nil
		}),
	}
}
