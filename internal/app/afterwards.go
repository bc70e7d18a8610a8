package app

import (
	"net/http"

	"shoal/internal/catalog/attendance"
	"shoal/internal/event/report"
	"shoal/internal/storage/archive"
	"shoal/relay/vod"
)

// attachAttendance records the audience of broadcasts and reports it to their owners.
func (n *services) attachAttendance() {
	recorder := attendance.New(attendance.Options{
		Proposer:  n.queue,
		Reader:    n.queue,
		Sessions:  n.catalog.OpenSessions,
		Viewers:   n.viewerCount,
		Show:      n.stations.ShowAt,
		IsLeader:  n.cluster.Leads,
		IsOffline: func() bool { return n.cluster.Isolated() && n.queue.AcceptsSessions() },
		Now:       n.cluster.Now,
		Log:       n.log,
	})
	n.mount(attendance.Routes{Recorder: recorder})
	n.mount(report.Routes{Talks: n.talks, Attendance: recorder})
	n.serve(untilCanceled("audience history", recorder.Run))
}

// attachArchive lets owners download their videos.
func (n *outputs) attachArchive() {
	n.mount(archive.Routes{
		Talks: n.talks,
		Trims: n.trims,
		Log:   n.log,
		ServeMP4: func(w http.ResponseWriter, r *http.Request, file archive.MP4) error {
			return n.replays.ServeExport(w, r, vod.Export{UUID: file.UUID, Height: file.Height, Token: file.Token, Languages: true})
		},
	})
}
