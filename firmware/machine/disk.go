package machine

import (
	"context"
	"errors"
	"net/http"

	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/internal/api"
)

// DiskRoutes lets administrators set up the appliance's USB disk.
type DiskRoutes struct {
	Helper *helper.Client // nil unless this is an appliance
	// DiskErr returns an error while the recordings disk is missing or has failed.
	DiskErr func() error
	// Processing reports whether an upload is being converted. A disk is not set up meanwhile,
	// because a conversion, unlike a live recording, cannot continue once its files have moved to
	// the disk.
	Processing func(context.Context) bool
}

type diskQuery struct {
	Node string `json:"node" rule:"max=64" doc:"The ID of a node of the cluster. This node if omitted."`
}

type diskReply struct {
	provision.DiskStatus
	Supported   bool `json:"supported" doc:"The node is an appliance."`
	Unavailable bool `json:"unavailable" doc:"The disk that holds the node's recordings is missing or has failed."`
}

// Operations implements api.Routes.
func (d DiskRoutes) Operations() []api.Operation {
	op := func(id, method, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/storage/disks", Summary: summary, Access: api.Admin}
	}
	return []api.Operation{
		api.Handle(op("listUsbDisks", "GET", "List an appliance's USB disks."), d.list),
		api.Handle(op("setUpUsbDisk", "POST", "Begin to set up a USB disk for recordings. listUsbDisks reports the result."), d.setUp),
	}
}

func (d DiskRoutes) list(c *api.Call, _ *diskQuery, _ *api.None) (reply diskReply, err error) {
	reply.Disks = []provision.Disk{}
	if d.Helper != nil {
		reply.Supported = true
		err = d.Helper.Call(c.Context(), provision.CallDiskList, nil, &reply.DiskStatus)
	}
	reply.Unavailable = d.DiskErr() != nil
	return reply, diskError(err)
}

func (d DiskRoutes) setUp(c *api.Call, _ *diskQuery, r *provision.DiskRequest) (api.None, error) {
	if d.Helper == nil {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "board_unsupported", "Only the appliance can set up a USB disk.")
	}
	if d.Processing(c.Context()) {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "disk_refused",
			"An uploaded video is being processed. Try again when it is ready.")
	}
	return api.None{}, diskError(d.Helper.Call(c.Context(), provision.CallDiskSetUp, r, nil))
}

func diskError(err error) error {
	failure, ok := errors.AsType[*helper.Error](err)
	switch {
	case !ok:
		return err
	case failure.Code == provision.CodeInvalid:
		return api.CodeErrorf(http.StatusConflict, "disk_refused", "%s", failure.Message)
	}
	return api.CodeErrorf(http.StatusBadGateway, "board_failed", "%s", failure.Message)
}
