package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"shoal/internal/api/schema"
	"shoal/internal/media"
)

// OpenAPIDocument returns the OpenAPI 3.1 document for ops. The output is deterministic.
func OpenAPIDocument(ops []Operation, version string) ([]byte, error) {
	gen := schema.Generator{RefPrefix: "#/components/schemas/"}
	problem := gen.Reply(reflect.TypeFor[Problem]())
	paths := schema.Object{}
	for i := range ops {
		o := &ops[i]
		item, ok := paths[o.Path].(schema.Object)
		if !ok {
			item = schema.Object{}
			paths[o.Path] = item
		}
		gen.Inline = o.Inline
		item[strings.ToLower(o.Method)] = describeOperation(o, &gen)
	}
	doc := schema.Object{
		"openapi": "3.1.0",
		"info": schema.Object{
			"title":   "Shoal",
			"version": version,
			"description": "Shoal's REST API: PeerTube-compatible endpoints, plus Shoal's own under /api/v1/shoal. " +
				"Moderators and administrators can also use endpoints that are restricted to a resource's owner. " +
				"A change that destroys more than it names fails with 409 and a list of losses. " +
				"To confirm it, repeat it with the header Shoal-Confirm set to the reply's confirm, or with force=true in the query.",
			"license": schema.Object{"name": "AGPL-3.0-or-later", "identifier": "AGPL-3.0-or-later"},
		},
		"servers": []any{schema.Object{"url": "/"}},
		"paths":   paths,
		"components": schema.Object{
			"schemas":         gen.Entries(),
			"securitySchemes": securitySchemes(),
			"responses": schema.Object{"Problem": schema.Object{
				"description": "Error response.",
				"content":     schema.Object{TypeProblem: schema.Object{"schema": problem}},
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
var accessNames = map[Access]string{Anyone: "anyone", User: "user", Owner: "owner", Moderator: "moderator", Admin: "admin"}

// describeOperation returns the OpenAPI Operation Object for an operation.
func describeOperation(o *Operation, gen *schema.Generator) schema.Object {
	description := schema.Object{
		"operationId": o.ID,
		"summary":     o.Summary,
		"tags":        []any{operationTag(o)},
		"responses":   describeResponses(o, gen),
		"x-access":    accessNames[o.Access],
	}
	if o.Access != Anyone {
		description["security"] = []any{schema.Object{"bearer": []any{}}, schema.Object{"cookie": []any{}}, schema.Object{"oauth": []any{}}}
	}
	if parameters := describeParameters(o, gen); len(parameters) > 0 {
		description["parameters"] = parameters
	}
	if o.Body == nil {
		return description
	}
	content := schema.Object{}
	for _, t := range o.BodyTypes {
		content[t] = schema.Object{"schema": bodySchema(o, gen)}
	}
	description["requestBody"] = schema.Object{"required": true, "content": content}
	return description
}

func bodySchema(o *Operation, gen *schema.Generator) schema.Object {
	if o.Body == reflect.TypeFor[ImageBody]() {
		return schema.Object{"type": "string", "contentMediaType": "image/*", "maxLength": MaxImageBytes}
	}
	if o.Body == reflect.TypeFor[FileBody]() {
		return schema.Object{"type": "string", "contentMediaType": TypeBinary}
	}
	if o.Body == reflect.TypeFor[JSONBody]() {
		return schema.Object{}
	}
	return gen.Body(o.Body)
}

// operationTag returns the OpenAPI tag that groups an operation.
func operationTag(o *Operation) string {
	if o.Native {
		return "shoal"
	}
	path := strings.TrimPrefix(strings.TrimPrefix(o.Path, "/api/v1"), "/")
	name, _, _ := strings.Cut(path, "/")
	return name
}

// wildcard matches a path parameter such as {id}.
var wildcard = regexp.MustCompile(`\{(\w+)\}`)

// describeParameters returns the OpenAPI Parameter Objects for an operation's path, query and
// headers.
func describeParameters(o *Operation, gen *schema.Generator) []any {
	var parameters []any
	for _, m := range wildcard.FindAllStringSubmatch(o.Path, -1) {
		p := schema.Object{"name": m[1], "in": "path", "required": true, "schema": schema.Object{"type": "string"}}
		if o.Subject != nil && o.Subject.Description != "" && m[1] == "id" {
			p["description"] = o.Subject.Description
		}
		parameters = append(parameters, p)
	}
	if o.Query != nil {
		parameters = append(parameters, gen.Parameters(o.Query)...)
	}
	if o.Resource != nil && o.Method != http.MethodGet {
		parameters = append(parameters, schema.Object{
			"name":        "If-Match",
			"in":          "header",
			"schema":      schema.Object{"type": "string"},
			"description": "The ETag of the GET on which the change is based. The request fails with 412 if that is outdated.",
		})
	}
	if o.Subject == VideoSubject || o.Subject == LiveSubject {
		parameters = append(parameters, schema.Object{
			"name":        HeaderVideoPassword,
			"in":          "header",
			"schema":      schema.Object{"type": "string"},
			"description": "The password of a password-protected video (privacy 5).",
		}, schema.Object{
			"name":        media.TokenKey,
			"in":          "query",
			"schema":      schema.Object{"type": "string"},
			"description": "A media token, used instead of a login or video password.",
		})
	}
	return parameters
}

// describeResponses lists an operation's successful response and its foreseeable errors.
func describeResponses(o *Operation, gen *schema.Generator) schema.Object {
	success := schema.Object{"description": http.StatusText(o.Status)}
	if o.Reply != nil {
		success["content"] = replyContent(o, gen)
	}
	if o.Resource != nil && o.Method == http.MethodGet {
		success["headers"] = schema.Object{"ETag": schema.Object{
			"schema":      schema.Object{"type": "string"},
			"description": "For a caller who may edit the resource: its revision, for If-Match.",
		}}
	}
	responses := schema.Object{strconv.Itoa(o.Status): success}
	problem := schema.Object{"$ref": "#/components/responses/Problem"}
	for _, status := range foreseeableErrors(o) {
		responses[strconv.Itoa(status)] = problem
	}
	if o.AltStatus != 0 {
		responses[strconv.Itoa(o.AltStatus)] = schema.Object{"description": "The upload is incomplete. Send the next chunk."}
	}
	responses["default"] = problem
	return responses
}

// replyContent describes the body of an operation's successful response, by media type.
func replyContent(o *Operation, gen *schema.Generator) schema.Object {
	isRaw := o.Reply == reflect.TypeFor[Raw]()
	switch {
	case isRaw && o.ReplyType == TypeJPEG:
		content := schema.Object{}
		// Local images are JPEG, but remote images are served in their original format.
		for _, contentType := range []string{TypeJPEG, TypePNG, TypeWebP} {
			content[contentType] = schema.Object{"schema": schema.Object{"type": "string", "contentMediaType": contentType}}
		}
		return content
	case o.ReplyType == TypeMP4:
		return schema.Object{o.ReplyType: schema.Object{}}
	case isRaw && strings.HasPrefix(o.ReplyType, "text/"):
		return schema.Object{o.ReplyType: schema.Object{"schema": schema.Object{"type": "string"}}}
	case isRaw:
		return schema.Object{o.ReplyType: schema.Object{"schema": schema.Object{"type": "object"}}}
	}
	return schema.Object{o.ReplyType: schema.Object{"schema": gen.Reply(o.Reply)}}
}

// foreseeableErrors returns the error statuses that follow from an operation's declaration.
func foreseeableErrors(o *Operation) (statuses []int) {
	needsLogin := o.Access != Anyone
	needsPrivilege := needsLogin && o.Access != User
	checksVideoAccess := o.Subject == VideoSubject || o.Subject == LiveSubject
	if o.Query != nil || o.Body != nil {
		statuses = append(statuses, http.StatusBadRequest)
	}
	if needsLogin || checksVideoAccess || o.SkipAuth {
		statuses = append(statuses, http.StatusUnauthorized)
	}
	if needsPrivilege || checksVideoAccess {
		statuses = append(statuses, http.StatusForbidden)
	}
	if strings.Contains(o.Path, "{") {
		statuses = append(statuses, http.StatusNotFound)
	}
	if o.Body != nil {
		statuses = append(statuses, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	if o.SkipAuth { // includes the login routes, which are rate-limited
		statuses = append(statuses, http.StatusTooManyRequests)
	}
	return statuses
}
