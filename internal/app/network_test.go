package app_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"shoal/internal/admin/netconfig"
	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// adminClient calls Shoal's API as root, across restarts.
type adminClient struct {
	*testing.T
	url    string
	client *http.Client
}

func logInAsRoot(t *testing.T, n *apptest.Node) adminClient {
	jar, _ := cookiejar.New(nil)
	c := adminClient{t, n.URL, &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}}
	c.must("POST", "/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	return c
}

// call decodes a successful reply as JSON, unless reply is a *[]byte.
func (c adminClient) call(method, path, body string, reply any) error {
	res, text, err := node.NewAccount(c.url, c.client).Do(c.Context(), method, "/api/v1/shoal"+path, node.JSON(body))
	if err != nil {
		return err
	}
	if res.StatusCode >= 400 {
		return fmt.Errorf("%s %s: %s", method, path, text)
	}
	switch reply := reply.(type) {
	case nil:
		return nil
	case *[]byte:
		*reply = text
		return nil
	}
	return json.Unmarshal(text, reply)
}

func (c adminClient) must(method, path, body string, reply any) {
	c.Helper()
	assert.NoError(c, c.call(method, path, body, reply))
}

// restart makes a request that restarts the node, and waits until the node is back.
func (c adminClient) restart(method, path, body string) {
	c.Helper()
	var before, after struct{ ID string }
	c.must("GET", "/boot", "", &before)
	c.must(method, path, body, nil)
	eventually.True(c, "the node has restarted", func() bool {
		err := c.call("GET", "/boot", "", &after)
		return err == nil && after != before
	})
}

// awaitProblem waits until the overview lists a kind of problem.
func (c adminClient) awaitProblem(kind string) {
	c.Helper()
	eventually.NoError(c, "the overview lists "+kind, func() error {
		var problems []byte
		c.must("GET", "/problems", "", &problems)
		if !strings.Contains(string(problems), strconv.Quote(kind)) {
			return fmt.Errorf("got %s", problems)
		}
		return nil
	})
}

func (c adminClient) network() (s netconfig.State) {
	c.Helper()
	c.must("GET", "/network", "", &s)
	return s
}

func TestNetworkSettings(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	n := apptest.Start(t, cfg)
	c := logInAsRoot(t, n)
	port := strconv.Itoa(20000 + os.Getpid()%10000) // below the ports that the system hands to other tests
	c.restart("PUT", "/network", `{"protocols":[{"name":"srt","on":true},{"name":"icecast","on":true,"port":`+port+`}],"https":{"mode":"local"},"publicUrl":"https://kept.example"}`)
	if s := c.network(); !s.Protocols[0].On || !s.HTTPS.Ready || s.ConfirmWithin == 0 || status(t, n.URL+"/ca.pem") != http.StatusOK {
		t.Fatalf("after the change: %+v", s)
	}
	c.must("POST", "/network/confirm", "", nil)
	c.restart("PUT", "/network", `{"publicUrl":"https://live.example"}`)
	if s := c.network(); s.Federation.Status != "active" || s.Federation.Domain != "kept.example" {
		t.Fatalf("want only the confirmed domain recorded; got %+v", s.Federation)
	}

	n.Stop() // without a confirmation
	taken, err := net.Listen("tcp", "127.0.0.1:"+port)
	assert.NoError(t, err)
	defer taken.Close()
	c = logInAsRoot(t, apptest.Start(t, cfg))
	s := c.network()
	if s.PublicURL.Active != "https://kept.example" || s.Undone == nil || !s.HTTPS.Ready || s.Protocols[0].Error != "" || !strings.Contains(s.Protocols[2].Error, port) {
		t.Errorf("want the URL undone, Icecast failed and the rest kept; got %+v", s)
	}
	c.awaitProblem("network_error")
}

// The overview lists only streams that have an owner.
func TestOnlyNodeOwnsItsStream(t *testing.T) {
	t.Parallel()
	n := apptest.Start(t, apptest.Config(t, "--cluster.listen", "127.0.0.1:0", "--lives", "[{name: hall, key: secret}]"))
	c := logInAsRoot(t, n)
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	publisher := encoder.Publisher{URL: "rtmp://" + n.Addr("rtmp").String() + "/live/secret", Source: clip.Loop()}
	var publishing sync.WaitGroup
	publishing.Go(func() { _ = publisher.Run(t.Context()) })
	t.Cleanup(publishing.Wait)
	eventually.NoError(t, "one stream has an owner", func() error {
		var got struct{ Lives []struct{ Owner string } }
		c.must("GET", "/nodes", "", &got)
		if len(got.Lives) != 1 || got.Lives[0].Owner == "" {
			return fmt.Errorf("got %+v", got)
		}
		return nil
	})
}

func TestRestoreDuringSetup(t *testing.T) {
	t.Parallel()
	old, fresh := logInAsRoot(t, apptest.Start(t, apptest.Config(t))), apptest.Start(t, apptest.Config(t))
	old.must("PUT", "/setup", `{"instanceName":"Old Mill"}`, nil)
	var backup []byte
	old.must("GET", "/backup?check=true", "", nil)
	old.must("GET", "/backup?recordings=true", "", &backup)
	var entries []byte
	if old.must("GET", "/moderation/log", "", &entries); strings.Count(string(entries), "downloadBackup") != 1 {
		t.Errorf("want one download in the audit log, got %s", entries)
	}
	c := logInAsRoot(t, fresh)
	for code, err := range map[string]error{
		"restore_not_new": old.call("PUT", "/backup", string(backup), nil),
		"backup_invalid":  c.call("PUT", "/backup", string(backup[:len(backup)/2]), nil),
	} {
		if err == nil || !strings.Contains(err.Error(), code) {
			t.Errorf("got %v, want %s", err, code)
		}
	}
	c.restart("PUT", "/backup", string(backup))
	var node struct{ Name string }
	if logInAsRoot(t, fresh).must("GET", "/node", "", &node); node.Name != "Old Mill" {
		t.Errorf("the restored instance is called %q", node.Name)
	}
}
