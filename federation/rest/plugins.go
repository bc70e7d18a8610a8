package rest

import (
	"cmp"
	"encoding/json"
	"errors"
	"mime"
	"net/http"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog/plugins"
)

type pluginReply struct {
	Name        string          `json:"name"`
	Version     string          `json:"version"`
	Kind        string          `json:"kind" enum:"module,theme"`
	Title       plugins.Text    `json:"title,omitempty" doc:"By language."`
	Description plugins.Text    `json:"description,omitempty" doc:"By language."`
	Enabled     bool            `json:"enabled"`
	URL         string          `json:"url" doc:"Path of the module or theme, while it is enabled."`
	Settings    []pluginSetting `json:"settings"`
}

type pluginSetting struct {
	Key   string       `json:"key"`
	Type  string       `json:"type" enum:"text,number,boolean,color"`
	Label plugins.Text `json:"label,omitempty" doc:"By language."`
	Value any          `json:"value"`
}

type pluginList struct {
	Plugins []pluginReply `json:"plugins"`
}

type pluginChange struct {
	Enabled bool `json:"enabled" rule:"required"`
}

type videoPlugin struct {
	Name     string         `json:"name"`
	URL      string         `json:"url" doc:"Path of the module."`
	Settings map[string]any `json:"settings"`
	Data     any            `json:"data" doc:"Null if the plugin has no data for this video."`
}

type videoPlugins struct {
	CanEdit bool          `json:"canEdit" doc:"The caller may change the data."`
	Plugins []videoPlugin `json:"plugins"`
}

func (a *API) pluginCalls() []api.Operation {
	const one = "/plugins/{name}"
	return []api.Operation{
		handle(api.Operation{ID: "listPlugins", Method: "GET", Path: "/plugins", Access: api.Admin, Summary: "List the installed plugins and themes."}, a.listPlugins),
		{
			ID: "installPlugin", Method: "POST", Path: "/plugins", Access: api.Admin, Status: http.StatusOK,
			Body: api.TypeOf[api.FileBody](), BodyTypes: []string{api.TypeBinary}, Reply: api.TypeOf[pluginReply](), ReplyType: api.TypeJSON,
			Summary: "Install or upgrade a plugin or theme. The body is its zip or tar.gz archive.", Run: run(a.installPlugin),
		},
		handle(api.Operation{ID: "updatePlugin", Method: "PUT", Path: one, Access: api.Admin, Summary: "Enable or disable a plugin. Enabling a theme disables the others."},
			func(c *call, _ *None, b *pluginChange) (None, error) {
				return None{}, a.Plugins.Configure(c.Context(), c.pluginName(), &b.Enabled, nil)
			}),
		api.HandleJSON(api.Operation{ID: "configurePlugin", Method: "PUT", Path: one + "/settings", Access: api.Admin, Summary: "Replace a plugin's settings with a JSON object of keys and values."},
			api.MaxAnonymousText, a.configurePlugin),
		handle(api.Operation{ID: "removePlugin", Method: "DELETE", Path: one, Access: api.Admin, Summary: "Remove a plugin with its settings and its data for all videos."},
			func(c *call, _, _ *None) (None, error) { return None{}, a.Plugins.Remove(c.Context(), c.pluginName()) }),
		handle(api.Operation{ID: "getVideoPlugins", Method: "GET", Path: "/videos/{id}/plugins", Subject: api.VideoSubject, Summary: "List the enabled plugins with their data for a video."}, a.getVideoPlugins),
		api.HandleJSON(api.Operation{ID: "putPluginData", Method: "PUT", Path: "/videos/{id}/plugins/{name}", Subject: api.VideoSubject, Access: api.Owner, Summary: "Replace a plugin's data for a video with any JSON value. Null deletes it."},
			plugins.MaxDataSize, a.putPluginData),
	}
}

// pluginName returns the name in the path, and makes it the subject of the audit log entry.
func (c *call) pluginName() string {
	c.AuditTarget = "plugin " + c.Request.PathValue("name")
	return c.Request.PathValue("name")
}

func showPlugin(p *plugins.Plugin) pluginReply {
	reply := pluginReply{
		Name: p.Name, Version: p.Version, Kind: "module", Title: p.Title, Description: p.Description,
		Enabled: p.Enabled, URL: p.URL(), Settings: []pluginSetting{},
	}
	if p.Theme != "" {
		reply.Kind = "theme"
	}
	for _, s := range p.Settings {
		reply.Settings = append(reply.Settings, pluginSetting{s.Key, s.Type, s.Label, p.Values[s.Key]})
	}
	return reply
}

func (a *API) listPlugins(c *call, _, _ *None) (pluginList, error) {
	all, err := a.Plugins.List(c.Context())
	list := pluginList{Plugins: []pluginReply{}}
	for i := range all {
		list.Plugins = append(list.Plugins, showPlugin(&all[i]))
	}
	return list, err
}

func (a *API) installPlugin(c *call) error {
	if c.Request.ContentLength > plugins.MaxArchiveSize {
		return plugins.ErrTooLarge
	}
	if kind, _, _ := mime.ParseMediaType(c.Request.Header.Get("Content-Type")); kind == api.TypeMultipart {
		return c.UnsupportedType()
	}
	archive, err := api.ReadAtMost(c.Request.Body, plugins.MaxArchiveSize)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return plugins.ErrTooLarge
	} else if err != nil {
		return err
	}
	pkg, err := plugins.ReadArchive(archive)
	if err != nil {
		return err
	}
	if err := a.Plugins.Install(c.Context(), pkg); err != nil {
		return err
	}
	c.AuditTarget, c.AuditText = "plugin "+pkg.Manifest.Name, pkg.Manifest.Version
	p, err := a.Plugins.Get(c.Context(), pkg.Manifest.Name)
	if err := cmp.Or(err, c.audit()); err != nil {
		return err
	}
	return c.Respond(showPlugin(&p))
}

func (a *API) configurePlugin(c *api.Call, body json.RawMessage) error {
	var values map[string]any
	if json.Unmarshal(body, &values) != nil || values == nil {
		return api.Errorf(http.StatusBadRequest, "The request body must be a JSON object.")
	}
	return a.Plugins.Configure(c.Context(), callOf(c).pluginName(), nil, values)
}

func (a *API) getVideoPlugins(c *call, _, _ *None) (videoPlugins, error) {
	reply := videoPlugins{CanEdit: c.CanManage(&c.Video), Plugins: []videoPlugin{}}
	all, err := a.Plugins.List(c.Context())
	for _, p := range all {
		if !runsInPlayer(p) {
			continue
		}
		data, err := a.Plugins.Data(c.Context(), p.Name, c.Video.ID)
		if err != nil {
			return reply, err
		}
		reply.Plugins = append(reply.Plugins, videoPlugin{p.Name, p.URL(), p.Values, data})
	}
	return reply, err
}

func (a *API) putPluginData(c *api.Call, body json.RawMessage) error {
	if err := a.making.take(c.User.ID, c.Now); err != nil {
		return err
	}
	return api.NotFound(a.Plugins.SetData(c.Context(), c.Request.PathValue("name"), c.Video.ID, body), "The plugin is not installed or is disabled.")
}

func runsInPlayer(p plugins.Plugin) bool { return p.Enabled && p.Module != "" }

// hasPlugins reports whether players should load plugins. A failed read must not stop playback.
func (c *call) hasPlugins() bool {
	if c.api.Plugins == nil {
		return false
	}
	all, _ := c.api.Plugins.List(c.Context())
	return slices.ContainsFunc(all, runsInPlayer)
}
