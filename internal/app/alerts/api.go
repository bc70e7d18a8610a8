package alerts

import (
	"errors"

	"shoal/internal/api"
)

// Operations implements api.Routes.
func (m *Monitor) Operations() []api.Operation {
	setting := api.SiteSetting[Setting, Setting, EmailSettings]{
		Name: SettingName, Summary: "SMTP server and recipients of alerts",
		Save: validateSetting, Show: func(s Setting) EmailSettings { return s.EmailSettings },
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
		setting, _ := m.opts.Setting(c.Context()) // the list matters most when the database fails
		return problemList{r.Problems, r.Checking, setting != nil}, nil
	}
}

type emailTestResult struct {
	Error string `json:"error" doc:"Why sending failed, in English. Empty if the server accepted the email."`
	Field string `json:"field" doc:"The setting that probably caused the error, or empty."`
}

// sendTestEmail sends a test email with settings that are not saved yet. A failure to send is
// reported in the reply, and is not an API error.
func (m *Monitor) sendTestEmail(c *api.Call, _ *api.None, in *Setting) (emailTestResult, error) {
	ctx := c.Context()
	old, err := m.opts.Setting(ctx)
	if err != nil {
		return emailTestResult{}, err
	}
	s, err := validateSetting(ctx, *in, old)
	if err != nil {
		return emailTestResult{}, err
	}
	if failure, ok := errors.AsType[*sendError](m.send(ctx, &s, m.compose(ctx, &s, nil))); ok {
		return emailTestResult{failure.text, failure.field}, nil
	}
	m.clearFailure(nil)
	return emailTestResult{}, nil
}
