package alerts

import (
	"errors"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/sys/health"
)

// Operations implements api.Routes.
func (m *Monitor) Operations() []api.Operation {
	setting := api.SiteSetting[Setting, storedSetting, EmailSettings]{
		Name: SettingName, Summary: "SMTP server and recipients of alerts",
		Grant: RecipientGrants.Name, Save: saveSetting, Show: func(s storedSetting) EmailSettings { return s.EmailSettings },
	}
	return append(setting.Operations(),
		api.Handle(api.Operation{
			ID: "testEmail", Method: "POST", Path: "/settings/" + SettingName + "/test", Access: api.Admin, Inline: true,
			Summary: "Send a test email with the given settings, without saving them.",
		}, m.sendTestEmail),
		api.Handle(api.Operation{
			ID: "listProblems", Method: "GET", Path: "/problems", Access: api.Admin, Inline: true,
			Summary: "List what needs attention on all reachable nodes, failures first.",
		}, m.listHandler(query{Findings: true})),
		api.Handle(api.Operation{
			ID: "checkNodes", Method: "POST", Path: "/problems/check", Access: api.Admin, Inline: true,
			Summary: "Start the doctor's checks on all reachable nodes, including a test of the disk's speed.",
		}, m.listHandler(query{Findings: true, Recheck: true})),
		api.Handle(api.Operation{
			ID: "listStudioProblems", Method: "GET", Path: "/problems/studio", Access: api.User,
			Summary: "List the problems that the studio shows. " +
				"Other users than admins see only unavailable disks, rejected encoders and their streams' recordings.",
		}, m.listForStudio),
		api.Handle(api.Operation{
			ID: "listChecks", Method: "GET", Path: "/studio/{id}/checks", Subject: api.LiveSubject, Access: api.Owner,
			Summary: "List the state of everything that is turned on for a stream, such as its recording and restreams.",
		}, m.listChecks),
		api.Handle(api.Operation{
			ID: "dismissCheck", Method: "POST", Path: "/studio/{id}/checks/dismiss", Subject: api.LiveSubject, Access: api.Owner,
			Summary: "Silence one of a stream's problems until it has been solved and recurs.",
		}, m.dismissCheck),
		api.Handle(api.Operation{
			ID: "dismissProblem", Method: "POST", Path: "/problems/dismiss", Access: api.Admin,
			Summary: "Stop listing an event, such as a repair.",
		}, m.dismiss),
		api.Handle(api.Operation{
			ID: "forgetDisk", Method: "POST", Path: "/problems/forget-disk", Access: api.Admin,
			Summary: "Make a node stop waiting for its missing recordings disk, and keep recordings in its data directory.",
		}, m.forgetDiskOfNode),
		api.Handle(api.Operation{
			ID: "confirmClock", Method: "POST", Path: "/problems/confirm-clock", Access: api.Admin,
			Summary: "Let scheduled streams start on each reachable node whose clock is within a minute of the given time, " +
				"until it restarts.",
		}, m.confirmClocks),
	)
}

type problemList struct {
	Problems []Problem `json:"problems"`
	Checking bool      `json:"checking" doc:"The doctor's checks are running, so more problems may follow."`
	Email    bool      `json:"email" doc:"Alerts by email are on."`
}

// listHandler returns a handler that sends q to all nodes and replies with their problems.
func (m *Monitor) listHandler(q query) func(*api.Call, *api.None, *api.None) (problemList, error) {
	return func(c *api.Call, _, _ *api.None) (problemList, error) {
		r := m.collect(c.Context(), q)
		// If the email setting cannot be read, report email as off instead of failing. The list of
		// problems matters most when the database has failed.
		setting, _ := m.opts.Setting(c.Context())
		return problemList{Problems: r.Problems, Checking: r.Checking, Email: setting != nil}, nil
	}
}

type studioProblems struct {
	Problems []Problem `json:"problems"`
}

// listForStudio lists the problems that the caller may see in the studio. The reason of each
// problem declares its audience. Only administrators get the details, which may name the node's
// files.
func (m *Monitor) listForStudio(c *api.Call, _, _ *api.None) (studioProblems, error) {
	visible := []Problem{}
	for _, p := range m.collect(c.Context(), query{}).Problems {
		switch audience := m.reason(p).Audience; {
		case audience != health.Nobody && c.User.Role == catalog.Admin:
			visible = append(visible, p)
		case audience == health.AllUsers:
			// Other users learn what kind of problem it is, but not which node or stream has it.
			visible = append(visible, Problem{Kind: p.Kind, Warning: p.Warning, Seconds: p.Seconds})
		case audience == health.Owners:
			// The subject is a video's UUID, and only those who manage that video see the problem.
			if v, ok := m.opts.Library.Video(p.Subject); ok && c.CanManage(v) {
				p.Detail = ""
				visible = append(visible, p)
			}
		}
	}
	// Problems can look the same without their details, and merge removes such duplicates.
	return studioProblems{merge(visible)}, nil
}

type dismissRequest struct {
	Kind    string `json:"kind" rule:"required,line,max=64"`
	Subject string `json:"subject" rule:"line,max=64"`
	Event   string `json:"event" rule:"required,line,max=64"`
}

// dismiss stops listing one occurrence of a problem.
func (m *Monitor) dismiss(c *api.Call, _ *api.None, in *dismissRequest) (api.None, error) {
	p := Problem{Kind: in.Kind, Subject: in.Subject, Event: in.Event}
	if reason := m.reason(p); !reason.IsEvent && !reason.Dismissible {
		return api.None{}, api.Invalid("kind", "must be the kind of an event; other problems are listed until they are solved")
	}
	// collect sends the query to every reachable node, and each stores the dismissal. Their replies
	// are not needed.
	m.collect(c.Context(), query{Dismiss: p.key()})
	return api.None{}, nil
}

type forgetDiskRequest struct {
	Node string `json:"node" rule:"required,line,max=64" doc:"The node's ID."`
}

// forgetDiskOfNode makes a node stop waiting for its missing recordings disk. The query goes to all
// nodes, and only the one that it names acts on it.
func (m *Monitor) forgetDiskOfNode(c *api.Call, _ *api.None, in *forgetDiskRequest) (api.None, error) {
	if !m.collect(c.Context(), query{ForgetDisk: in.Node}).DiskForgotten {
		return api.None{}, api.Errorf(http.StatusConflict,
			"The node is unreachable, or cannot create the directory \"recordings\" in its data directory.")
	}
	return api.None{}, nil
}

type emailTestResult struct {
	Error string `json:"error" doc:"Why sending failed, in English. Empty if the server accepted the email."`
	Field string `json:"field" doc:"The setting that probably caused the error, or empty."`
}

// sendTestEmail sends a test email with settings that are not saved yet. A failure to send is
// reported in the reply, and is not an API error.
func (m *Monitor) sendTestEmail(c *api.Call, _ *api.None, in *Setting) (emailTestResult, error) {
	ctx := c.Context()
	saved, err := m.opts.Setting(ctx)
	if err != nil {
		return emailTestResult{}, err
	}
	tested, err := validateSetting(ctx, *in, saved) // may fill in the saved password
	if err != nil {
		return emailTestResult{}, err
	}
	email := m.compose(ctx, &tested, nil) // without problems, compose writes the test email
	sendErr := m.send(ctx, &tested, email)
	// A test of the saved setting also updates the email health check. A canceled request does
	// not, because it says nothing about the mail server.
	if ctx.Err() == nil {
		m.recordTest(&tested, saved, sendErr)
	}
	if failure, ok := errors.AsType[*sendError](sendErr); ok {
		return emailTestResult{Error: failure.text, Field: failure.field}, nil
	}
	return emailTestResult{}, nil
}
