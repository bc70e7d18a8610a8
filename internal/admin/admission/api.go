package admission

import (
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/capacity"
)

// lineReport describes the node's Internet line and a stream's P2P sharing for the studio.
type lineReport struct {
	capacity.LineStatus
	Sharing      string `json:"sharing" enum:"off,local,on,auto" doc:"The instance's setting."`
	Obstacle     string `json:"obstacle,omitempty" enum:"stun,restricted" doc:"Why viewers cannot be asked to share."`
	Sharers      int    `json:"sharers" doc:"The stream's viewers who are sharing."`
	CannotUpload int    `json:"cannotUpload" doc:"Those of them who only receive."`
	Saved        int64  `json:"saved" doc:"What they receive from each other, in bit/s."`
}

// Operations implements api.Routes.
func (p *Policy) Operations() []api.Operation {
	return []api.Operation{api.Handle(api.Operation{
		ID: "getLineUse", Method: "GET", Path: "/studio/{id}/line-use", Subject: api.LiveSubject, Access: api.Owner,
		Summary: "Get the use of this node's Internet line, and what sharing saves.",
	}, p.getLineUse)}
}

func (p *Policy) getLineUse(c *api.Call, _, _ *api.None) (lineReport, error) {
	id := c.Video.LiveID()
	census := p.Line.Mesh.Get().Census(id)
	report := lineReport{
		LineStatus:   p.Limiter.Status().Line,
		Sharing:      string(p.Line.Sharing()),
		Sharers:      census.Viewers,
		CannotUpload: census.CannotUpload,
		Saved:        p.Line.Mesh.Get().SavedBitrate(id),
	}
	switch {
	case !p.stunReachable():
		report.Obstacle = "stun"
	case c.Video.Privacy != catalog.Public:
		report.Obstacle = "restricted"
	}
	return report, nil
}
