package search

import (
	"testing"

	"shoal/federation/search/sepia"
	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestPeerWireFormat(t *testing.T) {
	const (
		query  = `{"Kind":1,"Query":{"search":"cats","start":0,"count":5},"Refresh":false}` + "\n"
		status = `"Status":{"error":"","listError":"","diskFull":false,"instances":null,"nodes":null}`
	)
	s := &Service{o: Options{Open: rpctest.Peer(t, "search", query, `{"Page":{"total":9,"data":[{"id":1}]},`+status+`,"Error":""}`+"\n")}}
	r, err := s.forward(t.Context(), "old", request{Kind: sepia.Channels, Query: &sepia.Query{Search: "cats", Count: 5}})
	if err != nil || r.Page.Total != 9 || len(r.Page.Data) != 1 {
		t.Errorf("got %+v, %v", r, err)
	}
	rpctest.CheckHandler(t, s.ServePeer, query, `{"Page":{"total":0,"data":null},`+status+`,"Error":"`+errNotReady.Error()+`"}`+"\n")
	rpctest.CheckHandler(t, s.ServePeer, `{"Kind":9}`+"\n", "")
}
