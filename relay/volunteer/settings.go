package volunteer

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"shoal/internal/api"
	"shoal/internal/network/httpd"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
	"shoal/relay/volunteer/link"
)

// DefaultUploadLimit is a relay's default upload limit, in bit/s.
const DefaultUploadLimit = 10_000_000

// DefaultPort is a new relay's UDP port. It differs from a node's WebRTC port, so that one machine can
// run both. Settings without a port keep a random one, because an upgrade must not open a known port.
const DefaultPort = 8190

// ErrInUse means that a server cannot become a relay, because it hosts a site that would go
// offline.
var ErrInUse = api.CodeErrorf(http.StatusConflict, "relay_server_in_use",
	"This server has its own videos or users, or belongs to a cluster, so it cannot become a relay.")

// RelaySettings holds the settings that a volunteer enters.
type RelaySettings struct {
	Invitation  string `json:"invitation" rule:"required,max=5000" doc:"From Admin > Reach people at home > Relays of the instance to help."`
	UploadLimit int64  `json:"uploadLimit" rule:"required" doc:"In bit/s, from 1 Mbit/s to 10 Gbit/s."`
	Port        int    `json:"port,omitempty" doc:"The UDP port for viewers, from 1024 to 65535. The default is 8190."`
	MapPort     bool   `json:"mapPort,omitempty" doc:"Ask the router to forward that port, with NAT-PMP or UPnP."`
}

// Parse validates the settings and returns the invitation.
func (s RelaySettings) Parse() (link.Invitation, error) {
	if s.UploadLimit < link.MinUploadLimit || s.UploadLimit > link.MaxUploadLimit {
		return link.Invitation{}, errUploadLimit
	}
	if s.Port != 0 && (s.Port < 1024 || s.Port > 65535) {
		return link.Invitation{}, errPort
	}
	return link.ParseInvitation(s.Invitation)
}

var (
	errPort        = errors.New("the port must be between 1024 and 65535")
	errUploadLimit = errors.New("the upload limit must be between 1 and 10000 Mbit/s")
)

// Store keeps the settings that make "shoal serve" run a relay instead of a node. The node's
// existing data is left untouched.
type Store struct {
	Dir string // the data directory
	// Restart restarts the server. It is called after a change through the API, because changes
	// take effect only at startup.
	Restart func()
	// Unused reports whether the node is unused, and may therefore become a relay. It is nil on a
	// relay.
	Unused func(context.Context) (bool, error)
}

func (s *Store) path() string { return filepath.Join(s.Dir, "relay.json") }

// Load returns the settings, or nil if the server is not a relay.
func (s *Store) Load() (*RelaySettings, error) {
	// The file has a second copy. If either of the two is damaged, first restore it from the other.
	if err := (damage.File{Name: filepath.Base(s.path()), Part: damage.Settings, Permanent: true}).Repair(s.Dir); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(s.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var settings RelaySettings
	if err == nil {
		err = json.Unmarshal(data, &settings)
	}
	if err == nil {
		_, err = settings.Parse()
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s.path(), err)
	}
	return &settings, nil
}

// Save validates and stores the settings. If they are nil, the server becomes a node again.
func (s *Store) Save(ctx context.Context, settings *RelaySettings) error {
	if settings == nil {
		if err := damage.RemoveFile(s.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return atomicfile.Sync(s.Dir)
	}
	if _, err := settings.Parse(); err != nil {
		return err
	}
	if s.Unused != nil {
		if unused, err := s.Unused(ctx); err != nil {
			return err
		} else if !unused {
			return ErrInUse
		}
	}
	data, _ := json.Marshal(settings) // it holds only plain values
	return damage.WriteFile(s.path(), data)
}

// Update applies the settings from an appliance's setup file. A zero field keeps its stored value.
func (s *Store) Update(ctx context.Context, change RelaySettings) error {
	old, _ := s.Load() // the change replaces damaged settings
	old = cmp.Or(old, &RelaySettings{UploadLimit: DefaultUploadLimit, Port: DefaultPort})
	next := RelaySettings{Invitation: cmp.Or(change.Invitation, old.Invitation), UploadLimit: cmp.Or(change.UploadLimit, old.UploadLimit)}
	next.Port, next.MapPort = cmp.Or(change.Port, old.Port), change.MapPort || old.MapPort
	if next.Invitation == "" {
		return errors.New("this board is not a relay; set relay_invitation too")
	}
	return s.Save(ctx, &next)
}

// Operations implements api.Routes for a node.
func (s *Store) Operations() []api.Operation {
	return []api.Operation{api.Handle(api.Operation{
		ID:      "becomeRelay",
		Method:  "PUT",
		Path:    "/relay",
		Access:  api.Admin,
		Summary: "Restart this unused server as a relay for another instance.",
	}, func(c *api.Call, _ *api.None, in *RelaySettings) (api.None, error) {
		if _, err := in.Parse(); errors.Is(err, errUploadLimit) {
			return api.None{}, api.Invalid("uploadLimit", "must be between 1 Mbit/s and 10 Gbit/s")
		} else if errors.Is(err, errPort) {
			return api.None{}, api.Invalid("port", "must be between 1024 and 65535")
		} else if err != nil {
			return api.None{}, api.Invalid("invitation", "is not a complete relay invitation")
		}
		in.Port = cmp.Or(in.Port, DefaultPort)
		err := s.Save(c.Context(), in)
		if err == nil {
			s.Restart()
		}
		return api.None{}, err
	})}
}

// edit returns the handler that changes or removes a relay's settings. A relay has no accounts, so
// its invitation is the password.
func (s *Store) edit(current link.Invitation) httpd.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		settings := &RelaySettings{}
		if old, _ := s.Load(); old != nil { // a request may omit these
			settings.Port, settings.MapPort = old.Port, old.MapPort
		}
		if err := readJSON(r, settings); err != nil {
			return err
		}
		if given, _ := link.ParseInvitation(settings.Invitation); subtle.ConstantTimeCompare(given.Secret, current.Secret) != 1 {
			return &httpd.Error{Status: http.StatusForbidden, Message: "this is not the relay's current invitation"}
		}
		if r.Method == http.MethodDelete {
			settings = nil
		}
		if err := s.Save(r.Context(), settings); errors.Is(err, errUploadLimit) || errors.Is(err, errPort) {
			return &httpd.Error{Status: http.StatusBadRequest, Message: err.Error()}
		} else if err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		s.Restart()
		return nil
	}
}
