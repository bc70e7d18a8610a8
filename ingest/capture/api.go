package capture

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/internal/api"
	"shoal/internal/api/payload"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/ffmpeg"
)

const (
	// Name is the name of the per-stream setting and of the source protocol.
	Name = "capture"
	// DevicesService is the node-to-node service that replies with a payload.CaptureNode in JSON.
	DevicesService = "devices"
)

var devicesService = rpc.Service{Name: DevicesService, Timeout: 5 * time.Second, MaxSize: 1 << 20}

// Node is a member of the cluster that can have capture devices.
type Node struct{ ID, Name string }

// Service lets an administrator publish the sound card or camera of any node.
type Service struct {
	Capturer *Capturer
	Limiter  *limit.Limiter
	Jobs     *jobs.Supervisor

	Self  string        // this node's ID
	Nodes func() []Node // this node first
	// Open connects to another node.
	Open func(ctx context.Context, node, service string) (net.Conn, error)
}

// promise declares the health check that the device can be captured. A failure is an error and not
// just a warning (the false argument).
var promise = &jobs.Promise{Check: "capture", Failed: jobs.NewReason("capture_failed", false), Feeds: true}

// Register adds the capture job and returns the setting's routes.
func (svc *Service) Register() api.Routes {
	jobs.Register(svc.Jobs, jobs.Spec[Setting]{
		Name:    Name,
		Promise: promise,
		Node:    func(s Setting) string { return s.Node },
		Grants:  Grants,
		Run:     svc.run,
	})
	return api.Setting[payload.CaptureSetting, Setting, payload.CaptureSetting]{
		Name: Name, Summary: "capture devices", Grant: Grants.Name, AdminOnly: true, Save: svc.save,
		Show: func(s Setting) payload.CaptureSetting {
			return payload.CaptureSetting{
				Node: s.Node, Audio: s.Audio, Video: s.Video, Height: int64(s.Height), FrameRate: int64(s.FrameRate),
				Gain: int64(s.Gain), Channels: s.Channels,
			}
		},
	}
}

func (svc *Service) run(ctx context.Context, job *jobs.Job, s Setting) error {
	return svc.publish(ctx, job, job.StreamKey(ctx), s)
}

// publish captures the devices into the stream with the given key, until ctx ends or capture fails.
func (svc *Service) publish(ctx context.Context, job *jobs.Job, key string, s Setting) error {
	// If the last attempt found a device unplugged, wait for it here. Polling detects its return
	// sooner than the job's retries would.
	if job.Status().Reason == "not_connected" {
		Wait(ctx, s)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var peer *limit.Peer
	err := svc.Capturer.Run(ctx, s, Target{
		Open: func(ctx context.Context) (_ ingest.Session, err error) {
			// A device has no network address. The limiter calls the function to end a capture that
			// has stopped sending media.
			if peer, err = svc.Limiter.Admit(netip.AddrPort{}, func() { cancel(ErrStalled) }); err != nil {
				return nil, err
			}
			session, err := peer.Open(ctx, broadcast.Request{Key: key, Encoder: "Shoal capture"})
			if err != nil {
				return nil, jobs.NewError("refused", err)
			}
			job.Running()
			return session, nil
		},
		// Turning capture off ends the broadcast. A restart or a new setting continues it.
		Departure: func() broadcast.DisconnectReason {
			if svc.Jobs.Removed(job.Stream, Name) {
				return broadcast.CleanStop
			}
			return broadcast.Lost
		},
	})
	if peer != nil {
		peer.Release()
	}
	return withReason(err)
}

// withReason adds the reason that the studio shows for a device's failure.
func withReason(err error) error {
	return jobs.WithReason(err, map[string]error{
		"not_connected": ErrNotConnected, "ambiguous": ErrAmbiguous, "stalled": ErrStalled,
		"no_ffmpeg": ffmpeg.ErrNotInstalled,
	})
}

// save accepts devices that are not connected, so that a setting can be edited while they
// are unplugged.
func (svc *Service) save(_ context.Context, r api.SettingRequest, in payload.CaptureSetting, _ *Setting) (Setting, error) {
	s := Setting{
		Node: cmp.Or(in.Node, svc.Self), Audio: in.Audio, Video: in.Video, Gain: int(in.Gain), Channels: in.Channels,
		Height: int(cmp.Or(in.Height, 720)), FrameRate: int(cmp.Or(in.FrameRate, 30)), AddedBy: r.User.ID,
	}
	switch {
	case s.Audio == "" && s.Video == "":
		return s, api.Invalid("audio", "or video must name a device")
	case s.Height < 90:
		return s, api.Invalid("height", "must be at least 90")
	case !svc.HasNode(s.Node):
		return s, api.Invalid("node", "must be the ID of a node that carries media")
	}
	return s, nil
}

// HasNode reports whether a node can have capture devices.
func (svc *Service) HasNode(id string) bool {
	return slices.ContainsFunc(svc.Nodes(), func(node Node) bool { return node.ID == id })
}

// Devices lists the devices of every node.
func (svc *Service) Devices(ctx context.Context) []payload.CaptureNode {
	nodes := svc.Nodes()
	all := make([]payload.CaptureNode, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			all[i] = svc.devicesOf(ctx, node.ID)
			all[i].ID, all[i].Name = node.ID, node.Name
		})
	}
	wg.Wait()
	return all
}

func (svc *Service) devicesOf(ctx context.Context, node string) payload.CaptureNode {
	if node == svc.Self {
		return localDevices()
	}
	reply := payload.CaptureNode{Audio: []payload.CaptureDevice{}, Video: []payload.CaptureDevice{}, Denied: []string{}}
	reply.Reachable = devicesService.Call(ctx, svc.Open, node, nil, &reply) == nil
	return reply
}

// ServeDevices answers another node's request to DevicesService.
func ServeDevices(_ string, conn net.Conn) {
	c := devicesService.Attach(context.Background(), conn)
	defer c.Close()
	_ = c.Send(localDevices()) // the other node reports a missing reply
}

func localDevices() payload.CaptureNode {
	toPayload := func(devices []Device) []payload.CaptureDevice {
		converted := []payload.CaptureDevice{}
		for _, d := range devices {
			converted = append(converted, payload.CaptureDevice{ID: d.ID, Name: d.Name})
		}
		return converted
	}
	all := List()
	return payload.CaptureNode{
		Reachable: true,
		Audio:     toPayload(all.Audio),
		Video:     toPayload(all.Video),
		Outputs:   toPayload(all.Outputs),
		Denied:    append([]string{}, all.Denied...),
	}
}
