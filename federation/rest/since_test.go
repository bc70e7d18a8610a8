package rest

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/testkit/assert"
)

// upgradingNode is a node whose cluster has the given command set.
type upgradingNode struct{ commandSet int }

func (n *upgradingNode) Status() NodeStatus { return NodeStatus{CommandSet: n.commandSet} }

type operationList []api.Operation

func (l operationList) Operations() []api.Operation { return l }

func TestSince(t *testing.T) {
	t.Parallel()
	type lamp struct {
		Color string `json:"color" rule:"max=10"`
	}
	node := &upgradingNode{commandSet: state.CommandSet040}
	s := newFixture(t, func(o *Options) {
		o.Node = node
		o.Jobs = runningJobs{}
	})
	streamSetting := Setting[lamp, lamp, lamp]{
		Name:  "lamp",
		Since: state.CommandSet050,
		Validate: func(in lamp) error {
			if in.Color == "black" {
				return Invalid("color", "must be visible")
			}
			return nil
		},
		Save: func(_ context.Context, _ SettingRequest, in lamp, _ *lamp) (lamp, error) { return in, nil },
	}
	siteSetting := SiteSetting[lamp, lamp, lamp]{
		Name:  "lamp",
		Since: state.CommandSet050,
		Save:  func(_ context.Context, in lamp, _ *lamp) (lamp, error) { return in, nil },
	}
	flash := api.Operation{ID: "flash", Method: "PUT", Path: "/flash", Access: api.Admin, Since: state.CommandSet050}
	echo := func(_ *api.Call, _ *None, in *lamp) (lamp, error) { return *in, nil }
	s.api.Mount(streamSetting, siteSetting, operationList{api.Handle(flash, echo)})
	document, err := s.api.server.Document()
	assert.NoError(t, err)
	assert.NoError(t, json.Unmarshal(document, &s.mounted))

	streamPath := "/api/v1/shoal/lives/" + s.createStream("alice").UUID + "/lamp"
	sitePath := "/api/v1/shoal/settings/lamp"
	allPaths := []string{streamPath, sitePath, "/api/v1/shoal/flash"}
	red := lamp{Color: "red"}

	// Access and validation are checked before the version.
	for _, path := range allPaths {
		s.do("", "PUT", path, red).want(http.StatusUnauthorized)
		s.do("mod", "PUT", path, red).want(http.StatusForbidden)
		s.do("root", "PUT", path, lamp{Color: "ultramarine"}).wantInvalid("color")
		s.do("root", "PUT", path, red).wantProblem(http.StatusBadRequest, "not_yet")
	}
	s.do("root", "PUT", streamPath, lamp{Color: "black"}).wantInvalid("color")

	// A setting can be read and removed before the upgrade.
	for _, path := range []string{streamPath, sitePath} {
		s.do("root", "GET", path, nil).want(http.StatusOK).wantFields("value", nil)
		s.do("root", "DELETE", path, nil).want(http.StatusNoContent)
	}

	node.commandSet = state.CommandSet050
	for _, path := range allPaths {
		s.do("root", "PUT", path, red).want(http.StatusOK)
	}
}
