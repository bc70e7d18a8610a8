package calendar

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

const (
	testStream = "stream"
	writeTime  = 400 * time.Millisecond
)

// slowCard delays each write by writeTime.
type slowCard struct{ state.Proposer }

func (s slowCard) Propose(ctx context.Context, c state.Command) (any, error) {
	time.Sleep(writeTime)
	return s.Proposer.Propose(ctx, c)
}

// newService returns a service in the first period of twoServices.
func newService(t *testing.T) *Service {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalogtest.Register(reg)
		streamconfig.Register(reg)
	})
	sql := catalogtest.User(1, "alice").SQL + catalogtest.Video(1, testStream, 1).SQL + `;
		INSERT INTO live (video_id, key, key_hash, permanent, save_replay, replay_privacy, latency, takeover, declared) VALUES (1, 'k', x'00', 0, 1, 1, 1, 0, '')`
	_, err := db.Propose(t.Context(), catalogtest.SQLCommand{SQL: sql})
	assert.NoError(t, err)
	settings := streamconfig.New(slowCard{Proposer: db}, db)
	assert.NoError(t, settings.Set(t.Context(), testStream, settingName, twoServices, false))
	clock := (&machine{now: at(10, 30), file: filepath.Join(t.TempDir(), "clock")}).start()
	clock.Confirm()
	log := slog.New(slog.DiscardHandler)
	s, err := New(t.Context(), Options{
		Settings: settings,
		Catalog:  offline.Open(catalog.New(db, db), filepath.Join(t.TempDir(), "offline"), log),
		Clock:    clock,
		Log:      log,
	})
	assert.NoError(t, err)
	return s
}

func skipSecondService(s *Service) error {
	all := s.Operations()
	i := slices.IndexFunc(all, func(op api.Operation) bool { return op.ID == "skipBroadcast" })
	request := httptest.NewRequest("POST", "/", strings.NewReader(`{"start": "2027-01-01T11:00:00Z"}`))
	request.Header.Set("Content-Type", api.TypeJSON)
	owner, err := s.opts.Catalog.User(request.Context(), 1)
	if err != nil {
		return err
	}
	call := &api.Call{
		Server:  &api.Server{},
		Op:      &all[i],
		Writer:  httptest.NewRecorder(),
		Request: request,
		User:    &owner,
		Video:   catalog.Video{UUID: testStream},
	}
	call.Server.Catalog = s.opts.Catalog.Catalog
	call.Video.Channel.Account.UserID = call.User.ID
	return call.Op.Run(call)
}

func endStream(s *Service) error {
	_, err := s.SetReleased(context.Background(), testStream, false)
	return err
}

func TestChangeDuringWrite(t *testing.T) {
	for name, changes := range map[string][]func(*Service) error{
		"Skip during End": {endStream, skipSecondService},
		"End during Skip": {skipSecondService, endStream},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newService(t)
			otherNode, err := New(t.Context(), s.opts)
			assert.NoError(t, err)
			first := make(chan error, 1)
			go func() { first <- changes[0](s) }()
			time.Sleep(writeTime / 2)
			assert.NoError(t, changes[1](otherNode))
			assert.NoError(t, <-first)
			v, err := s.load(t.Context(), testStream)
			assert.NoError(t, err)
			if v.isDueWithin(time.Hour) {
				t.Errorf("%s: the stream is still on the air for %v", name, v.coming[0])
			}
		})
	}
}
