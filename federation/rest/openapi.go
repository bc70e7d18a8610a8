package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"shoal/federation/rest/schema"
	"shoal/federation/rest/shape"
	"shoal/internal/live/m3u8"
)

// describe returns the OpenAPI 3.1 document for ops. The output is deterministic.
func describe(ops []operation, version string) ([]byte, error) {
	book := schema.Book{At: "#/components/schemas/"}
	problem := book.Reply(reflect.TypeFor[shape.Problem]())
	paths := schema.Object{}
	for i := range ops {
		o := &ops[i]
		item, ok := paths[o.path].(schema.Object)
		if !ok {
			item = schema.Object{}
			paths[o.path] = item
		}
		book.Inline = o.inline
		item[strings.ToLower(o.method)] = describeOperation(o, &book)
	}
	doc := schema.Object{
		"openapi": "3.1.0",
		"info": schema.Object{
			"title":   "Shoal",
			"version": version,
			"description": "Shoal's REST API: PeerTube-compatible endpoints, plus Shoal's own under /api/v1/shoal. " +
				"Moderators and administrators can also use endpoints that are restricted to a resource's owner.",
			"license": schema.Object{"name": "AGPL-3.0-or-later", "identifier": "AGPL-3.0-or-later"},
		},
		"servers": []any{schema.Object{"url": "/"}},
		"paths":   paths,
		"components": schema.Object{
			"schemas":         book.Entries(),
			"securitySchemes": securitySchemes(),
			"responses": schema.Object{"Problem": schema.Object{
				"description": "Error response.",
				"content":     schema.Object{typeProblem: schema.Object{"schema": problem}},
			}},
		},
	}
	out, err := json.MarshalIndent(doc, "", " ")
	if err != nil {
		return nil, fmt.Errorf("encode OpenAPI document: %w", err)
	}
	return append(out, '\n'), nil
}

func securitySchemes() schema.Object {
	return schema.Object{
		"bearer": schema.Object{"type": "http", "scheme": "bearer", "description": "An access token from POST /api/v1/users/token."},
		"cookie": schema.Object{
			"type": "apiKey", "in": "cookie", "name": "shoal_access",
			"description": "The web UI's session cookie, from POST /api/v1/shoal/session. Requests that modify data must be same-origin.",
		},
		"oauth": schema.Object{"type": "oauth2", "flows": schema.Object{"password": schema.Object{
			"tokenUrl": "/api/v1/users/token", "refreshUrl": "/api/v1/users/token", "scopes": schema.Object{},
		}}},
	}
}

// accessNames are the values of x-access in the document.
var accessNames = map[access]string{anyone: "anyone", user: "user", owner: "owner", moderator: "moderator", admin: "admin"}

func describeOperation(o *operation, book *schema.Book) schema.Object {
	d := schema.Object{
		"operationId": o.id,
		"summary":     o.summary,
		"tags":        []any{tag(o)},
		"responses":   describeResponses(o, book),
		"x-access":    accessNames[o.access],
	}
	if o.access != anyone {
		d["security"] = []any{schema.Object{"bearer": []any{}}, schema.Object{"cookie": []any{}}, schema.Object{"oauth": []any{}}}
	}
	if parameters := describeParameters(o, book); len(parameters) > 0 {
		d["parameters"] = parameters
	}
	if o.body == nil {
		return d
	}
	content := schema.Object{}
	for _, t := range o.bodyTypes {
		content[t] = schema.Object{"schema": bodySchema(o, book)}
	}
	d["requestBody"] = schema.Object{"required": true, "content": content}
	return d
}

func bodySchema(o *operation, book *schema.Book) schema.Object {
	if o.body == reflect.TypeFor[imageBody]() {
		return schema.Object{"type": "string", "contentMediaType": "image/*", "maxLength": maxImage}
	}
	if o.body == reflect.TypeFor[fileBody]() {
		return schema.Object{"type": "string", "contentMediaType": typeBinary}
	}
	if o.body == reflect.TypeFor[jsonBody]() {
		return schema.Object{}
	}
	return book.Body(o.body)
}

// tag returns the OpenAPI tag that groups an operation.
func tag(o *operation) string {
	if o.own {
		return "shoal"
	}
	path := strings.TrimPrefix(strings.TrimPrefix(o.path, "/api/v1"), "/")
	name, _, _ := strings.Cut(path, "/")
	return name
}

var wildcard = regexp.MustCompile(`\{(\w+)\}`)

// ids describes the {id} parameter for each subject.
var ids = map[subject]string{
	ofVideo:        "Video ID, UUID, short UUID or alias.",
	ofLive:         "Live stream ID, UUID, short UUID or alias.",
	ofChannel:      "Channel handle: name or name@host.",
	ofAccount:      "Account handle: name or name@host.",
	ofUser:         "User ID.",
	ofNode:         "Node ID.",
	ofToken:        "Join token ID.",
	ofFollow:       "Remote actor handle (name@host), or the hostname of a followed instance.",
	ofReport:       "Report ID.",
	ofRequest:      "Registration request ID.",
	ofBlocked:      "Account handle: name or name@host.",
	ofSubscription: "Channel handle: name or name@host.",
	ofHost:         "Instance hostname.",
}

func describeParameters(o *operation, book *schema.Book) []any {
	var all []any
	for _, m := range wildcard.FindAllStringSubmatch(o.path, -1) {
		p := schema.Object{"name": m[1], "in": "path", "required": true, "schema": schema.Object{"type": "string"}}
		if text := ids[o.of]; text != "" && m[1] == "id" {
			p["description"] = text
		}
		all = append(all, p)
	}
	if o.query != nil {
		all = append(all, book.Parameters(o.query)...)
	}
	if o.of == ofVideo || o.of == ofLive {
		all = append(all, schema.Object{
			"name": headerVideoPassword, "in": "header", "schema": schema.Object{"type": "string"}, "description": "The password of a password-protected video (privacy 5).",
		}, schema.Object{
			"name": m3u8.TokenKey, "in": "query", "schema": schema.Object{"type": "string"}, "description": "A media token, used instead of a login or video password.",
		})
	}
	return all
}

// describeResponses lists an operation's successful response and its foreseeable errors.
func describeResponses(o *operation, book *schema.Book) schema.Object {
	good := schema.Object{"description": http.StatusText(o.status)}
	switch {
	case o.reply == nil:
	case o.reply == reflect.TypeFor[raw]() && o.replyType == typeJPEG:
		content := schema.Object{}
		// Local images are JPEG, and remote ones keep their type.
		for _, kind := range []string{typeJPEG, typePNG, typeWebP} {
			content[kind] = schema.Object{"schema": schema.Object{"type": "string", "contentMediaType": kind}}
		}
		good["content"] = content
	case o.replyType == typeMP4:
		good["content"] = schema.Object{o.replyType: schema.Object{}}
	case o.reply == reflect.TypeFor[raw]() && o.replyType == typePlainText:
		good["content"] = schema.Object{o.replyType: schema.Object{"schema": schema.Object{"type": "string"}}}
	case o.reply == reflect.TypeFor[raw]():
		good["content"] = schema.Object{o.replyType: schema.Object{"schema": schema.Object{"type": "object"}}}
	default:
		good["content"] = schema.Object{o.replyType: schema.Object{"schema": book.Reply(o.reply)}}
	}
	all := schema.Object{strconv.Itoa(o.status): good}
	problem := schema.Object{"$ref": "#/components/responses/Problem"}
	for _, p := range []struct {
		status int
		so     bool
	}{
		{http.StatusBadRequest, o.query != nil || o.body != nil},
		{http.StatusUnauthorized, o.access != anyone || o.of == ofVideo || o.of == ofLive || o.logsIn},
		{http.StatusForbidden, o.access != anyone && o.access != user || o.of == ofVideo || o.of == ofLive},
		{http.StatusNotFound, strings.Contains(o.path, "{")},
		{http.StatusRequestEntityTooLarge, o.body != nil},
		{http.StatusUnsupportedMediaType, o.body != nil},
		{http.StatusTooManyRequests, o.logsIn},
	} {
		if p.so {
			all[strconv.Itoa(p.status)] = problem
		}
	}
	if o.also != 0 {
		all[strconv.Itoa(o.also)] = schema.Object{"description": "The upload is incomplete. Send the next chunk."}
	}
	all["default"] = problem
	return all
}
