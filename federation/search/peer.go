package search

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"shoal/federation/search/sepia"
	"shoal/internal/network/rpc"
)

// PeerService is the name of the RPC service with which other nodes query the index. Each
// connection carries one request and one reply, as JSON.
const PeerService = "search"

// maxRequests bounds the requests that run or wait for one of the index's connections.
const maxRequests = 64

var peerService = rpc.Service{Name: PeerService, Timeout: searchTimeout, MaxSize: 16 << 20}

var errBusy = errors.New("the search index is busy")

// request is a message to the node that stores the index. If it has a query, it asks for a search.
// If Refresh is set, it asks for a new crawl. Otherwise it asks for the status.
type request struct {
	Kind    sepia.Kind
	Query   *sepia.Query
	Refresh bool
}

// reply answers a request. Page is set for a search, and Status for a status request.
type reply struct {
	Page   sepia.Page
	Status Status
	Error  string
}

// call runs a request on the node that stores the index.
func (s *Service) call(ctx context.Context, req request) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	settings, err := s.settings(ctx)
	if err != nil {
		return reply{}, err
	}
	if settings.Mode != ModeIndex {
		return reply{}, ErrOff
	}
	owner, err := s.owner(ctx, settings)
	if err != nil {
		return reply{}, err
	}
	if owner == s.o.Self {
		return s.handle(ctx, req)
	}
	r, err := s.forward(ctx, owner, req)
	switch {
	case err != nil:
		return reply{}, fmt.Errorf("the node that stores the search index is unreachable: %w", err)
	case r.Error != "":
		return reply{}, errors.New(r.Error)
	}
	return r, nil
}

func (s *Service) forward(ctx context.Context, node string, req request) (r reply, err error) {
	err = peerService.Call(ctx, s.o.Open, node, req, &r)
	return r, err
}

// ServePeer answers another node's request and closes the stream.
func (s *Service) ServePeer(_ string, conn net.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), searchTimeout)
	defer cancel()
	rpc.Serve(peerService, conn, func(req request) any {
		// The kind comes from another node, so do not run a request with an unknown kind.
		if !slices.Contains(sepia.Kinds[:], req.Kind) {
			return nil
		}
		r, err := s.handle(ctx, req)
		if err != nil {
			r.Error = err.Error()
		}
		return r
	})
}

// handle runs a request on this node's index.
func (s *Service) handle(ctx context.Context, req request) (r reply, err error) {
	local := s.local.Load()
	inProgress := s.requests.Add(1)
	defer s.requests.Add(-1)
	switch {
	case inProgress > maxRequests:
		err = errBusy
	case local == nil:
		err = errNotReady
	case req.Query != nil:
		r.Page, err = local.search(ctx, req.Kind, *req.Query)
	case req.Refresh:
		local.reloadList.Store(true)
		local.crawler.Refresh()
		local.wake()
	default:
		r.Status, err = local.status(ctx)
	}
	return r, err
}
