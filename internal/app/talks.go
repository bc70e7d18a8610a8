package app

import (
	"net/http"
	"path/filepath"

	"shoal/internal/api"
	"shoal/internal/event/program"
	"shoal/internal/network/forward"
	"shoal/internal/storage/holds"
)

const postponedTalksFile = "postponed-talks.json"

// attachTalks serves the programs of conference rooms.
func (n *streams) attachTalks() {
	n.mount(program.NewRoutes(program.Options{
		Store: n.register.Talks, Forward: n.forwardToIngestNode, Start: n.talkStarter.Start, Index: n.queue.Index,
	}))
	n.serve(task("postponed talks", n.talkStarter.Run))
}

// loadTalkStarter must run before broadcasts are recovered, because one may end at once.
func (n *streams) loadTalkStarter() error {
	n.talkStarter = &holds.Starter{
		Store: n.register.Talks, Lives: n.lives, Hub: n.hub, Files: n.store, Lifecycle: n.replicas.Lifecycle, IsPristine: n.catalog.IsPristine,
		Node: n.cluster.Status().ID, Path: filepath.Join(n.cfg.Data, postponedTalksFile), Log: n.log, CopyCaptions: n.captions.CopyAfterUnrecorded,
	}
	err := n.talkStarter.Load()
	n.register.Held, n.library.Held = n.talkStarter.Held, n.talkStarter.Held
	n.replicas.Lifecycle.Needed, n.replicas.Withheld = n.talkStarter.Needs, n.talkStarter.Withholds
	return err
}

// forwardToIngestNode passes a call to the node that receives its stream, unless that is this node.
func (n *streams) forwardToIngestNode(c *api.Call) (forwarded bool, err error) {
	node := jobCluster{n.agent, n.lives}.IngestNode(c.Video.LiveID())
	if node == "" || node == n.agent.ID() || n.proxy == nil {
		return false, nil
	}
	if forward.IsForwarded(c.Request) || n.proxy.Pass(c.Writer, c.Request, node) != nil {
		return false, api.CodeErrorf(http.StatusServiceUnavailable, api.CodeUnavailable, "The server that receives this stream cannot be reached. Try again in a moment.")
	}
	return true, nil
}
