package rest

import (
	"net/http"
	"strconv"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
)

// collaboratorOperations lists the routes for a channel's crew: the users who may run its streams
// without owning it. PeerTube calls them collaborators. The routes follow PeerTube 8's
// server/core/controllers/api/video-channels/video-channel-collaborators.ts.
func (a *API) collaboratorOperations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{
			ID:      id,
			Method:  method,
			Path:    "/video-channels/{id}/collaborators" + path,
			Subject: api.ChannelSubject,
			Access:  api.User,
			Summary: summary,
		}
	}
	return []api.Operation{
		handle(op("listCollaborators", "GET", "", "List a channel's crew and pending invitations."), a.getCollaborators),
		handle(op("inviteCollaborator", "POST", "/invite", "Invite a local user to your channel's crew."), a.inviteCollaborator),
		handle(op("acceptCollaboration", "POST", "/{collaborator}/accept", "Accept your invitation to a crew."), a.acceptCollaboration),
		handle(op("rejectCollaboration", "POST", "/{collaborator}/reject", "Decline your invitation to a crew."), a.rejectCollaboration),
		handle(op("removeCollaborator", "DELETE", "/{collaborator}", "Remove a member or an invitation, or leave the crew."),
			a.deleteCollaborator),
	}
}

type collaborator struct {
	ID        int64          `json:"id"`
	State     shape.Constant `json:"state" doc:"1 pending, 2 accepted."`
	Account   shape.Account  `json:"account"`
	CreatedAt time.Time      `json:"createdAt"`
	UpdatedAt time.Time      `json:"updatedAt"`
}

var collaboratorStates = map[int64]string{1: "Pending", 2: "Accepted"}

func (c *call) collaboratorOf(m *catalog.CrewMember) collaborator {
	const pending, accepted = 1, 2 // the keys of collaboratorStates
	state := int64(pending)
	if m.Accepted {
		state = accepted
	}
	return collaborator{
		ID:        m.ID,
		State:     shape.Named(collaboratorStates, state),
		Account:   c.accountOf(&m.Account),
		CreatedAt: m.Created,
		UpdatedAt: m.Updated,
	}
}

type collaboratorList struct {
	Total int            `json:"total"`
	Data  []collaborator `json:"data"`
}

func (a *API) getCollaborators(c *call, _, _ *None) (collaboratorList, error) {
	if !auth.CanEditChannel(*c.User, &c.Channel) && !auth.CanStream(*c.User, &c.Channel) {
		return collaboratorList{}, api.Errorf(http.StatusForbidden, "You don't have permission to view this channel's crew.")
	}
	crew, err := a.catalog.Crew(c.Context(), c.Channel.ID)
	reply := collaboratorList{Total: len(crew), Data: make([]collaborator, len(crew))}
	for i := range crew {
		reply.Data[i] = c.collaboratorOf(&crew[i])
	}
	return reply, err
}

// checkCanChangeCrew rejects everyone but the channel's owner and, for a local channel,
// administrators. An administrator's change gets an audit log entry that names the member. Unlike
// PeerTube, it rejects moderators, who could otherwise get stream keys by inviting themselves.
func (c *call) checkCanChangeCrew(member string) error {
	switch {
	case auth.CanPublish(*c.User, &c.Channel): // the owner
	case auth.CanAdminister(*c.User) && c.Channel.URL == "": // only a remote channel has a URL
		c.Audit(c.Channel.Name, member)
	default:
		return api.Errorf(http.StatusForbidden, "Only the channel's owner or an administrator can change its crew.")
	}
	return nil
}

type collaboratorInvitation struct {
	AccountHandle string `json:"accountHandle" rule:"required,line,min=1,max=320"`
}

type invitedCollaborator struct {
	Collaborator collaborator `json:"collaborator"`
}

func (a *API) inviteCollaborator(c *call, _ *None, b *collaboratorInvitation) (reply invitedCollaborator, err error) {
	if err := c.checkCanChangeCrew(b.AccountHandle); err != nil {
		return reply, err
	}
	account, err := a.catalog.Account(c.Context(), c.LocalName(b.AccountHandle))
	if err != nil {
		return reply, api.ConvertNotFound(err, "Account not found")
	}
	isRemote := account.UserID == 0
	if isRemote {
		return reply, api.Errorf(http.StatusForbidden, "Only a user of this instance can join a crew.")
	}
	if err := a.createLimiter.allow(c.User.ID, c.Now); err != nil {
		return reply, err
	}
	m, err := a.catalog.InviteCrew(c.Context(), c.Channel.ID, account.UserID)
	if err != nil {
		return reply, err
	}
	return invitedCollaborator{c.collaboratorOf(&m)}, nil
}

// crewMember returns the member that the path names.
func (c *call) crewMember() (catalog.CrewMember, error) {
	crew, err := c.api.catalog.Crew(c.Context(), c.Channel.ID)
	if err != nil {
		return catalog.CrewMember{}, err
	}
	for _, m := range crew {
		if strconv.FormatInt(m.ID, 10) == c.Request.PathValue("collaborator") {
			return m, nil
		}
	}
	return catalog.CrewMember{}, api.Errorf(http.StatusNotFound, "Crew member not found")
}

// ownInvitation returns the ID in the path if it is the caller's pending invitation.
func (c *call) ownInvitation() (int64, error) {
	m, err := c.crewMember()
	if err == nil && (m.Accepted || m.Account.UserID != c.User.ID) {
		err = api.Errorf(http.StatusBadRequest, "This is not a pending invitation for you.")
	}
	return m.ID, err
}

func (a *API) acceptCollaboration(c *call, _, _ *None) (None, error) {
	id, err := c.ownInvitation()
	if err != nil {
		return None{}, err
	}
	return None{}, a.catalog.AcceptCrew(c.Context(), id)
}

func (a *API) rejectCollaboration(c *call, _, _ *None) (None, error) {
	id, err := c.ownInvitation()
	if err != nil {
		return None{}, err
	}
	return None{}, a.catalog.RemoveCrew(c.Context(), id)
}

type removalQuery struct {
	ResetKeys bool `json:"resetKeys" default:"false" doc:"Also disconnect the channel's encoders. A member's removal always replaces the stream keys. Not in PeerTube."`
}

func (a *API) deleteCollaborator(c *call, q *removalQuery, _ *None) (None, error) {
	m, err := c.crewMember()
	// Any member may leave. Removing someone else or resetting the keys needs more rights.
	if err == nil && (m.Account.UserID != c.User.ID || q.ResetKeys) {
		err = c.checkCanChangeCrew(m.Account.Name)
	}
	if err != nil {
		return None{}, err
	}
	ctx, cancel := c.detachedContext()
	defer cancel()
	user, err := a.catalog.User(ctx, m.Account.UserID)
	if err != nil {
		return None{}, err
	}
	// A member may know secrets, such as secret links, that would still work after the removal.
	// grants.Around calls revoke before the removal, so that a failed request can be repeated. It
	// calls revoke again afterwards, to cover any secret that the member has read in between.
	revoke := func() (grants.Outcome, error) { return a.grants.LeaveCrews(ctx, user, m) }
	_, err = grants.Around(revoke, func() error { return a.catalog.RemoveCrew(ctx, m.ID) })
	if err != nil {
		return None{}, err
	}
	if !q.ResetKeys {
		return None{}, nil
	}
	rotated, err := a.catalog.RotateKeys(ctx, c.Channel.ID)
	for _, id := range rotated {
		a.Lives.Expel(id) // disconnect any encoder that uses the old key
	}
	return None{}, err
}

// eachMembership calls f for each of the caller's crew memberships and pending invitations, with
// its channel. It skips channels that have been deleted.
func (c *call) eachMembership(f func(*catalog.CrewMember, *catalog.Channel)) error {
	all, err := c.api.catalog.Memberships(c.Context(), c.User.ID)
	for i := range all {
		if ch, err := c.api.catalog.ChannelByID(c.Context(), all[i].ChannelID); err == nil {
			f(&all[i], &ch)
		} else if catalog.IgnoreNotFound(err) != nil {
			return err
		}
	}
	return err
}
