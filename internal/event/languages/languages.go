// Package languages attaches interpreters' audio to a live stream, which is called their parent.
//
// A language is carried like a rehearsal: as an unrecorded stream whose ID belongs to no video. It
// therefore appears in no list, and claims, relaying and the outputs treat it like any broadcast.
// Each language has two stream IDs. One is used while the parent is on the air, and has the
// parent's access rules. The other is used at all other times, and has those of its rehearsal.
//
// The parent's recorder can add the audio of the first ID to the parent's recording; see Store.Recorded.
package languages

import (
	"context"
	"crypto/sha256"
	"errors"
	"strconv"
	"sync/atomic"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

const (
	// SettingName is the name of the per-stream setting that lists the languages.
	SettingName = "languages"
	// roomCode stands for the room's own sound instead of a language.
	roomCode = "room"
	// idPrefixLength is the number of characters that a language's stream IDs share with its own ID.
	idPrefixLength = 18
)

// setting is the stored list of a stream's languages.
type setting struct {
	Languages []language `json:"languages" narrow:"fewer"`
}

type language struct {
	ID    uuid.UUID      `json:"id" narrow:"none"`
	Code  string         `json:"code" narrow:"id"`
	Name  string         `json:"name,omitempty" narrow:"title"`
	Key   string         `json:"key" narrow:"grant,renew"`
	Input *languageInput `json:"input,omitempty" narrow:"grant,clear"`
	// Record adds the language to the parent's recording. It is set only once all nodes run 0.7.0.
	Record bool `json:"record,omitempty" narrow:"prefer=false,absent=false"`

	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // see grants.Grant.Author

	parent    media.LiveID
	parentKey string
}

func (l language) offAirID() media.LiveID { return l.streamID("rehearsal") }

// streamID derives a stream ID from the language's ID. It keeps the first 9 bytes, which are
// idPrefixLength characters, so that byStream can find the language. The rest is a hash of variant.
func (l language) streamID(variant string) media.LiveID {
	id, sum := l.ID, sha256.Sum256([]byte(l.ID.String()+variant))
	copy(id[9:], sum[:]) // keeps the prefix, and the UUID's version and variant
	return media.LiveID(id.String())
}

// Store looks up languages. It is safe for concurrent use.
type Store struct {
	Withholding *Withholding

	reader   state.Reader
	settings *streamconfig.Store
	library  *library.Library
	cached   atomic.Pointer[snapshot]
}

// snapshot holds all languages at one index of the replicated state.
type snapshot struct {
	index    uint64
	byParent map[media.LiveID][]language
	byPrefix map[string]language
	byKey    map[[sha256.Size]byte]language // hashed, so that a lookup's duration reveals nothing
}

// NewStore returns a Store. The library must use its AccessRules to authorize requests for languages.
func NewStore(r state.Reader, settings *streamconfig.Store, lib *library.Library) *Store {
	return &Store{Withholding: &Withholding{InUnrecordedTalk: lib.InUnrecordedTalk}, reader: r, settings: settings, library: lib}
}

// onAirID returns the ID of a language's stream while its parent is on the air. lastWithheld is the
// last epoch of the parent that viewers may no longer get. The ID changes with that epoch, and
// whenever the parent hides its earlier media from a new audience (AudienceStart). The language's
// earlier audio may still be in any node's memory, but cannot be requested under the new ID.
func (s *Store) onAirID(l language, lastWithheld media.Epoch) media.LiveID {
	variant := lastWithheld.String()
	if start := s.library.AudienceStart(l.parent); start > 0 {
		variant += "/" + strconv.FormatUint(start, 10)
	}
	return l.streamID(variant)
}

// load returns the current snapshot. It is not nil, even with an error.
func (s *Store) load(ctx context.Context) (*snapshot, error) {
	index := s.reader.Index()
	if snap := s.cached.Load(); snap != nil && snap.index == index {
		return snap, nil
	}
	snap := &snapshot{
		index:    index,
		byParent: map[media.LiveID][]language{},
		byPrefix: map[string]language{},
		byKey:    map[[sha256.Size]byte]language{},
	}
	entries, err := s.settings.List(ctx, SettingName)
	for _, e := range entries {
		var stored setting
		err = errors.Join(err, e.Decode(&stored))
		for _, l := range stored.Languages {
			l.parent, l.parentKey = e.Stream, e.Key
			snap.byParent[e.Stream] = append(snap.byParent[e.Stream], l)
			snap.byPrefix[l.ID.String()[:idPrefixLength]] = l
			snap.byKey[sha256.Sum256([]byte(l.Key))] = l
		}
	}
	if err == nil {
		s.cached.Store(snap)
	}
	return snap, err
}

func (s *Store) byKey(ctx context.Context, key string) (language, bool, error) {
	snap, err := s.load(ctx)
	l, ok := snap.byKey[sha256.Sum256([]byte(key))]
	return l, ok, err
}

// HasKey reports whether key is an interpreter's key.
func (s *Store) HasKey(ctx context.Context, key string) (bool, error) {
	_, ok, err := s.byKey(ctx, key)
	return ok, err
}

// byStream returns the language that has or had a stream ID.
func (s *Store) byStream(ctx context.Context, id media.LiveID) (language, bool, error) {
	snap, err := s.load(ctx)
	l, ok := snap.byPrefix[string(id[:min(len(id), idPrefixLength)])]
	return l, ok, err
}

// Parent returns the stream that a language's stream follows: its parent, or the parent's
// rehearsal. For any other stream, it returns id itself.
func (s *Store) Parent(id media.LiveID) media.LiveID {
	switch l, ok, _ := s.byStream(context.Background(), id); {
	case !ok:
		return id
	case id == l.offAirID():
		return catalog.RehearsalID(l.parent)
	default:
		return l.parent
	}
}

// AccessRules implements library.Library.Attached. It returns the video whose access rules apply to a
// language's stream: the parent, or its rehearsal. An outdated on-air ID gets catalog.ErrNotFound.
func (s *Store) AccessRules(ctx context.Context, id media.LiveID) (catalog.Video, error) {
	l, ok, err := s.byStream(ctx, id)
	if err != nil {
		return catalog.Video{}, err
	} else if !ok {
		return catalog.Video{}, catalog.ErrNotFound
	}
	parent, lastWithheld, err := s.library.Stream(l.parent)
	if err != nil {
		return catalog.Video{}, err
	}
	lastWithheldHere, err := s.library.LastWithheldHere(l.parent)
	// Under a safety delay, this node's listeners may still need the previous broadcast's ID.
	isOnAir := id == s.onAirID(l, lastWithheld) || id == s.onAirID(l, lastWithheldHere)
	switch {
	case err != nil:
		return catalog.Video{}, err
	case id == l.offAirID():
		return parent.Rehearsal(), nil
	case !isOnAir || !parent.IsLive:
		return catalog.Video{}, catalog.ErrNotFound
	case parent.Privacy == catalog.Public:
		parent.Privacy = catalog.Unlisted // anyone may listen, but a language is never listed
	}
	parent.Recordings = nil // a language has no recording of its own
	return parent, nil
}
