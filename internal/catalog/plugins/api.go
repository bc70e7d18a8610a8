package plugins

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"mime"
	"net/http"
	"slices"

	"shoal/internal/api"
)

type pluginReply struct {
	Name        string          `json:"name"`
	Version     string          `json:"version"`
	Kind        string          `json:"kind" enum:"module,theme"`
	Title       Text            `json:"title,omitempty" doc:"By language."`
	Description Text            `json:"description,omitempty" doc:"By language."`
	Enabled     bool            `json:"enabled"`
	URL         string          `json:"url" doc:"Path of the module or theme, while it is enabled."`
	Settings    []pluginSetting `json:"settings"`
}

type pluginSetting struct {
	Key   string `json:"key"`
	Type  string `json:"type" enum:"text,number,boolean,color"`
	Label Text   `json:"label,omitempty" doc:"By language."`
	Value any    `json:"value"`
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

// Operations returns the plugin routes. The throttle function limits how often a user may write a
// video's data.
func (s *Store) Operations(throttle func(*api.Call) error) []api.Operation {
	const itemPath = "/plugins/{name}"
	return []api.Operation{
		api.Handle(api.Operation{
			ID:       "listPlugins",
			Method:   "GET",
			Path:     "/plugins",
			Access:   api.Admin,
			Resource: pluginsResource,
			Summary:  "List the installed plugins and themes.",
		}, s.listPlugins),
		{
			ID:        "installPlugin",
			Method:    "POST",
			Path:      "/plugins",
			Access:    api.Admin,
			Status:    http.StatusOK,
			Body:      api.TypeOf[api.FileBody](),
			BodyTypes: []string{api.TypeBinary},
			Reply:     api.TypeOf[pluginReply](),
			ReplyType: api.TypeJSON,
			Summary:   "Install or upgrade a plugin or theme. The body is its zip or tar.gz archive.",
			Run:       s.installPlugin,
		},
		api.Handle(api.Operation{
			ID:       "updatePlugin",
			Method:   "PUT",
			Path:     itemPath,
			Access:   api.Admin,
			Resource: pluginsResource,
			Summary:  "Enable or disable a plugin. Enabling a theme disables the others.",
		}, func(c *api.Call, _ *api.None, b *pluginChange) (api.None, error) {
			return api.None{}, s.Configure(c.Context(), pluginName(c), &b.Enabled, nil) // nil keeps the settings
		}),
		api.HandleJSON(api.Operation{
			ID:       "configurePlugin",
			Method:   "PUT",
			Path:     itemPath + "/settings",
			Access:   api.Admin,
			Resource: pluginsResource,
			Summary:  "Replace a plugin's settings with a JSON object of keys and values.",
		}, api.MaxAnonymousTextBytes, s.configurePlugin),
		api.Handle(api.Operation{
			ID:      "removePlugin",
			Method:  "DELETE",
			Path:    itemPath,
			Access:  api.Admin,
			Summary: "Remove a plugin with its settings and its data for all videos.",
		}, func(c *api.Call, _, _ *api.None) (api.None, error) {
			return api.None{}, s.Remove(c.Context(), pluginName(c))
		}),
		api.Handle(api.Operation{
			ID:       "getVideoPlugins",
			Method:   "GET",
			Path:     "/videos/{id}/plugins",
			Subject:  api.VideoSubject,
			CORS:     true,
			Resource: dataResource,
			Summary:  "List the enabled plugins with their data for a video.",
		}, s.getVideoPlugins),
		api.HandleJSON(api.Operation{
			ID:       "putPluginData",
			Method:   "PUT",
			Path:     "/videos/{id}/plugins/{name}",
			Subject:  api.VideoSubject,
			Access:   api.Owner,
			Resource: dataResource,
			Summary:  "Replace a plugin's data for a video with any JSON value. Null deletes it.",
		}, MaxDataSize, func(c *api.Call, body json.RawMessage) error {
			if err := throttle(c); err != nil {
				return err
			}
			err := s.SetData(c.Context(), c.Request.PathValue("name"), c.Video.ID, body)
			return api.ConvertNotFound(err, "The plugin is not installed or is disabled.")
		}),
	}
}

// pluginName returns the name in the path, and makes it the subject of the audit log entry.
func pluginName(c *api.Call) string {
	c.AuditTarget = "plugin " + c.Request.PathValue("name")
	return c.Request.PathValue("name")
}

func newPluginReply(p *Plugin) pluginReply {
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

func (s *Store) listPlugins(c *api.Call, _, _ *api.None) (pluginList, error) {
	all, err := s.List(c.Context())
	list := pluginList{Plugins: []pluginReply{}}
	for i := range all {
		list.Plugins = append(list.Plugins, newPluginReply(&all[i]))
	}
	return list, err
}

func (s *Store) installPlugin(c *api.Call) error {
	if c.Request.ContentLength > MaxArchiveSize {
		return ErrTooLarge
	}
	if kind, _, _ := mime.ParseMediaType(c.Request.Header.Get("Content-Type")); kind == api.TypeMultipart {
		return c.UnsupportedMediaType()
	}
	archive, err := api.ReadAtMost(c.Request.Body, MaxArchiveSize)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return ErrTooLarge
	} else if err != nil {
		return err
	}
	pkg, err := ReadArchive(archive)
	if err != nil {
		return err
	}
	if err := s.Install(c.Context(), pkg); err != nil {
		return err
	}
	c.Audit("plugin "+pkg.Manifest.Name, pkg.Manifest.Version)
	p, err := s.Get(c.Context(), pkg.Manifest.Name)
	// Write the audit entry even if Get has failed, because the plugin is installed by now.
	if err := cmp.Or(err, c.WriteAudit()); err != nil {
		return err
	}
	return c.Respond(newPluginReply(&p))
}

func (s *Store) configurePlugin(c *api.Call, body json.RawMessage) error {
	var values map[string]any
	if json.Unmarshal(body, &values) != nil || values == nil {
		return api.Errorf(http.StatusBadRequest, "The request body must be a JSON object.")
	}
	return s.Configure(c.Context(), pluginName(c), nil, values) // nil leaves it enabled or disabled
}

func (s *Store) getVideoPlugins(c *api.Call, _, _ *api.None) (videoPlugins, error) {
	reply := videoPlugins{CanEdit: c.CanManage(&c.Video), Plugins: []videoPlugin{}}
	all, err := s.List(c.Context())
	for _, p := range all {
		if !runsInPlayer(p) {
			continue
		}
		data, err := s.Data(c.Context(), p.Name, c.Video.ID)
		if err != nil {
			return reply, err
		}
		reply.Plugins = append(reply.Plugins, videoPlugin{p.Name, p.URL(), p.Values, data})
	}
	return reply, err
}

func runsInPlayer(p Plugin) bool { return p.Enabled && p.Module != "" }

// HasModules reports whether players should load plugins. It returns false if the plugins cannot be
// read, because that must not stop playback.
func (s *Store) HasModules(ctx context.Context) bool {
	all, _ := s.List(ctx)
	return slices.ContainsFunc(all, runsInPlayer)
}

// Stylesheets returns the path of the enabled theme, if there is one.
func (s *Store) Stylesheets(ctx context.Context) (paths []string) {
	all, _ := s.List(ctx) // a page works without its theme
	for _, p := range all {
		if p.Enabled && p.Theme != "" {
			paths = append(paths, p.URL())
		}
	}
	return paths
}

// pluginsResource has all plugins, because clients read them as one list.
var pluginsResource = api.Table("plugin", "name enabled settings")

func dataResource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "plugin_data", Columns: "plugin value", Where: "video_id", Value: c.Video.ID}}
}
