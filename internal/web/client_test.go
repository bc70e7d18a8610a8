package web_test

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	process "shoal/internal/testkit/node"
)

type object = map[string]any

// client calls a node's API directly, to prepare a test or to check what a page has done.
type client struct {
	t      testing.TB
	base   string // the node's URL
	cookie string // "" for an anonymous client
}

var withoutRedirects = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// send makes a request below /api/v1. body is sent as JSON unless it is nil or a []byte. header
// lists names and values.
func (c client) send(method, path string, body any, header ...string) (*http.Response, []byte, error) {
	data, raw := body.([]byte)
	if !raw && body != nil {
		data = []byte(quote(body))
	}
	account := process.NewAccount(c.base, withoutRedirects).WithHeader("Cookie", c.cookie)
	for i := 0; i < len(header); i += 2 {
		account = account.WithHeader(header[i], header[i+1])
	}
	return account.Do(c.t.Context(), method, "/api/v1"+path, process.JSON(data))
}

// status returns the status of a request that may be refused.
func (c client) status(method, path string, body any) int {
	c.t.Helper()
	res, _, err := c.send(method, path, body)
	assert.NoError(c.t, err)
	return res.StatusCode
}

// call makes a request that must succeed.
func (c client) call(method, path string, body any, header ...string) reply {
	c.t.Helper()
	res, data, err := c.send(method, path, body, header...)
	assert.NoError(c.t, err)
	r := reply{t: c.t, response: res}
	if res.StatusCode >= 300 || len(data) > 0 && json.Unmarshal(data, &r.value) != nil {
		c.t.Fatalf("%s %s: status %d: %s", method, path, res.StatusCode, data)
	}
	return r
}

func (c client) get(path string) reply {
	c.t.Helper()
	return c.call(http.MethodGet, path, nil)
}

func (c client) post(path string, body any) reply {
	c.t.Helper()
	return c.call(http.MethodPost, path, body)
}

func (c client) put(path string, body any) reply {
	c.t.Helper()
	return c.call(http.MethodPut, path, body)
}

// anyValue makes await accept everything but null.
type anyValue struct{}

// await polls until a field of a reply has a value, and returns that reply.
func (c client) await(path, field string, want any) (r reply) {
	c.t.Helper()
	eventually(c.t, func() string {
		if c.status(http.MethodGet, path, nil) == http.StatusNotFound {
			return path + " was not found"
		}
		r = c.get(path)
		if _, wildcard := want.(anyValue); wildcard && r.at(field) != nil {
			return ""
		}
		if quote(r.at(field)) != quote(want) {
			return path + ": " + field + " is not " + quote(want) + " in " + quote(r.value)
		}
		return ""
	})
	return r
}

var poller = assert.Poller{Timeout: waitTimeout, Interval: 100 * time.Millisecond}

// eventually waits until check reports no problem.
func eventually(t testing.TB, check func() (problem string)) {
	t.Helper()
	var problem string
	isSolved := func() bool {
		problem = check()
		return problem == ""
	}
	if !poller.Wait(isSolved) {
		t.Fatalf("timed out: %s", problem)
	}
}

// reply is a decoded JSON response. Its methods take paths such as "data.0.uuid".
type reply struct {
	t        testing.TB
	response *http.Response
	value    any
}

// at returns nil if there is no such field.
func (r reply) at(path string) any {
	v := r.value
	for name := range strings.SplitSeq(path, ".") {
		if list, ok := v.([]any); ok {
			i, err := strconv.Atoi(name)
			if err != nil || i >= len(list) {
				return nil
			}
			v = list[i]
			continue
		}
		fields, _ := v.(object)
		v = fields[name]
	}
	return v
}

func field[T any](r reply, path string) T {
	r.t.Helper()
	v, ok := r.at(path).(T)
	if !ok {
		r.t.Fatalf("%s is not a %T in %s", path, v, quote(r.value))
	}
	return v
}

func (r reply) text(path string) string {
	r.t.Helper()
	return field[string](r, path)
}

func (r reply) number(path string) int {
	r.t.Helper()
	return int(field[float64](r, path))
}

func (r reply) list(path string) (items []reply) {
	r.t.Helper()
	for _, v := range field[[]any](r, path) {
		items = append(items, reply{t: r.t, value: v})
	}
	return items
}

// expect compares fields, by their paths, with the given values.
func (r reply) expect(want object) {
	r.t.Helper()
	for path, value := range want {
		if got := quote(r.at(path)); got != quote(value) {
			r.t.Errorf("%s is %s, want %s", path, got, quote(value))
		}
	}
}
