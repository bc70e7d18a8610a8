package languages

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/api"
)

// codePattern matches the usual forms of an RFC 5646 language tag: a language, and optionally a
// script and a region.
var codePattern = regexp.MustCompile(`^[a-z]{2,3}(-[A-Z][a-z]{3})?(-[A-Z]{2}|-\d{3})?$`)

type languagesRequest struct {
	Languages []languageRequest `json:"languages" rule:"required,min=1,max=12"`
}

type languageRequest struct {
	Code     string         `json:"code" rule:"required,line,max=12" doc:"A language tag such as fr or pt-BR, or room for the room's own sound."`
	Name     string         `json:"name" rule:"line,max=40" doc:"Shown instead of the language's own name."`
	Input    *languageInput `json:"input,omitempty" doc:"Feeds the language from a sound card. Only administrators can choose one."`
	Record   *bool          `json:"record,omitempty" doc:"Adds the language to replays. It is off for a new language, and unchanged if omitted."`
	ResetKey bool           `json:"resetKey" doc:"Revokes the language's key and disconnects its interpreter."`
}

type languagesReply struct {
	Languages []languageReply `json:"languages"`
}

type languageReply struct {
	Code     string         `json:"code"`
	Name     string         `json:"name"`
	Key      string         `json:"key" doc:"The language's stream key. The interpreter's page is /interpret#KEY."`
	Input    *languageInput `json:"input,omitempty"`
	Record   bool           `json:"record"`
	Speaking bool           `json:"speaking" doc:"A source is connected."`
}

func (a API) settingRoutes() api.Routes {
	return api.Setting[languagesRequest, setting, languagesReply]{
		Name: SettingName, Summary: "languages, with their interpreters' keys", Grant: Grants.Name, Save: a.save, Show: a.show,
		Since: state.CommandSet040,
	}
}

// save keeps the ID and key of each language that the stream already has.
func (a API) save(_ context.Context, r api.SettingRequest, in languagesRequest, old *setting) (next setting, err error) {
	if old == nil {
		old = &setting{}
	}
	for i, wanted := range in.Languages {
		field := fmt.Sprintf("languages[%d].", i)
		hasCode := func(l language) bool { return l.Code == wanted.Code }
		switch {
		case wanted.Code != roomCode && !codePattern.MatchString(wanted.Code):
			return next, api.Invalid(field+"code", "must be a language tag such as fr or pt-BR, or room")
		case slices.ContainsFunc(next.Languages, hasCode):
			return next, api.Invalid(field+"code", "is listed twice")
		}
		l := language{ID: uuid.New(), Code: wanted.Code}
		if at := slices.IndexFunc(old.Languages, hasCode); at >= 0 {
			l = old.Languages[at]
		}
		if err := a.applyRequest(&l, wanted, r, field, &next); err != nil {
			return next, err
		}
		next.Languages = append(next.Languages, l)
	}
	return next, nil
}

// applyRequest validates the wanted changes to a language, and makes them. field is the prefix for
// errors, and next holds the languages that precede it in the request.
func (a API) applyRequest(l *language, wanted languageRequest, r api.SettingRequest, field string, next *setting) error {
	if l.Key == "" || wanted.ResetKey {
		l.Key = newKey()
		l.AddedBy = r.User.ID
	}
	if err := a.checkInput(field, wanted.Input, l.Input, next.node(), r.Admin); err != nil {
		return err
	}
	if wanted.Record != nil {
		l.Record = *wanted.Record
	}
	switch {
	case l.Record && l.Code == roomCode:
		return api.Invalid(field+"record", "must be false for the room's own sound")
	case l.Record && !a.CanRecord():
		return state.ErrNotYet
	}
	l.Name, l.Input = strings.TrimSpace(wanted.Name), wanted.Input
	return nil
}

func newKey() string { return strings.ToLower(rand.Text()) }

func (a API) show(s setting) (reply languagesReply) {
	for _, l := range s.Languages {
		live, err := a.Register.ByKey(context.Background(), l.Key)
		reply.Languages = append(reply.Languages, languageReply{
			Code: l.Code, Name: l.Name, Key: l.Key, Input: l.Input, Record: l.Record, Speaking: err == nil && a.hasSource(live.ID),
		})
	}
	return reply
}
