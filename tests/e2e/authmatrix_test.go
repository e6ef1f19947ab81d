package e2e

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// Sets of principals. Each is named after the role that it has on all resources; "nobody" has none.
const (
	superuser  = "" // no role is enough
	admins     = "admin"
	operators  = admins + " operator"
	observers  = operators + " monitor"
	developers = admins + " developer"
	managers   = developers + " operator"
	describers = managers + " monitor"
	producers  = developers + " producer"
	consumers  = developers + " consumer"
	withRoles  = describers + " producer consumer"
	everybody  = withRoles + " nobody"
	public     = everybody + " anonymous"
)

const (
	positionBody = `{"member":"m","generation":1,"offsets":[]}`
	stagesBody   = `"stages":[{"module":"x"}]`
	schemaBody   = `{"schema":"\"int\""}`
	aclsBody     = `{"acls":[{"principal":"User:x","role":"monitor"}]}`
)

// routeRules says who may use each route. The suffix of a rule is a query (from "?") or a body.
var routeRules = map[string][2]string{
	"GET /healthz": {public}, "GET /readyz": {public}, "GET /openapi.json": {public}, "GET /metrics": {observers},

	"GET /v1/activity": {observers}, "GET /v1/cluster": {observers}, "GET /v1/brokers": {observers}, "POST /v1/brokers": {admins, `{}`},
	"POST /v1/cluster/rebalance": {operators}, "POST /v1/cluster/repair": {operators},
	"POST /v1/cluster/finalize": {operators}, "POST /v1/cluster/take-over": {operators},
	"PATCH /v1/brokers/x": {operators, `{"draining":true}`}, "DELETE /v1/brokers/x": {operators},

	"POST /v1/backup/sessions": {superuser}, "POST /v1/backup/sessions/x/renew": {superuser},
	"DELETE /v1/backup/sessions/x": {superuser}, "POST /v1/backup/read": {superuser, `{}`},
	"GET /v1/backup/modules/x": {superuser}, "POST /v1/backup/completions": {superuser, `{}`},
	"POST /v1/backup/restores": {superuser, `{}`}, "POST /v1/backup/restores/0/finish": {superuser, `{}`},
	"POST /v1/backup/restores/0/partitions/0": {superuser},

	"GET /v1/topics": {everybody}, "POST /v1/topics": {managers, `{"name":"created"}`},
	"GET /v1/topics/x": {withRoles}, "PATCH /v1/topics/x": {managers, `{"partitions":2}`},
	"DELETE /v1/topics/x": {developers}, "POST /v1/topics/x/records": {producers, `{"records":[{"value":1}]}`},
	"GET /v1/topics/raw/records": {consumers}, "GET /v1/topics/raw/partitions/0/records": {consumers},
	"DELETE /v1/topics/x/partitions/0/records": {developers, "?before=0"}, "POST /v1/producers": {producers},
	"POST /v1/fetch": {consumers, `{"partitions":[{"topic":"raw","partition":0,"offset":0}],"wait_ms":0}`},

	"GET /v1/topics/x/partitions/0/dead-letters":         {consumers, "?offset=0"},
	"POST /v1/topics/x/partitions/0/dead-letters/replay": {developers, `{"id":"x","destination":"raw","end_offset":1}`},

	"POST /v1/decode": {everybody, `{"values_b64":["AAAAAAEC"]}`},
	"POST /v1/encode": {withRoles, `{"subject":"x","json":"1"}`},

	"GET /v1/modules": {everybody}, "PUT /v1/modules/x": {developers, "\x00asm\x01\x00\x00\x00"},
	"GET /v1/modules/x": {describers}, "DELETE /v1/modules/x": {developers}, "GET /v1/modules/x/versions": {describers},
	"GET /v1/modules/x/logs": {developers}, "POST /v1/modules/x/dry-run": {developers, `{"records":[{"value":1}]}`},
	"GET /v1/plugins": {everybody}, "GET /v1/plugins/x": {everybody},

	"PUT /v1/topics/x/pipeline": {developers, "{" + stagesBody + "}"}, "GET /v1/topics/x/pipeline": {describers},
	"DELETE /v1/topics/x/pipeline": {developers}, "POST /v1/topics/x/pipeline/rollback": {developers},
	"POST /v1/topics/x/pipeline/promote": {developers}, "GET /v1/topics/x/pipeline/rollback": {developers},

	"GET /v1/views": {everybody}, "PUT /v1/views/x": {developers, `{"topic":"raw",` + stagesBody + "}"},
	"GET /v1/views/x": {describers + " consumer"}, "DELETE /v1/views/x": {developers},
	"POST /v1/views/x/skips":       {developers, `{"partition":0,"offset":0}`},
	"POST /v1/views/x/acknowledge": {developers}, "POST /v1/topics/x/pipeline/acknowledge": {developers},

	"GET /v1/deployments/latest": {everybody}, "POST /v1/deployments": {managers, `{"after":9}`},
	"POST /v1/deployments/0/renew": {managers}, "POST /v1/deployments/0/end": {managers},
	"POST /v1/deployments/0/switch": {managers, `{"changes":[]}`},

	"GET /v1/derivations": {everybody}, "GET /v1/derivations/x": {describers}, "DELETE /v1/derivations/x": {developers},
	"PUT /v1/derivations/x":          {developers, `{"topic":"raw","output":"x",` + stagesBody + "}"},
	"GET /v1/derivations/x/state":    {describers},
	"POST /v1/derivations/x/rebuild": {developers, "{}"}, "DELETE /v1/derivations/x/rebuild": {developers},
	"PATCH /v1/derivations/x": {developers, `{"paused":true}`},

	"POST /v1/stream-time/advance": {admins},

	"GET /v1/flow": {everybody}, "GET /v1/problems": {everybody}, "GET /v1/tables": {everybody}, "GET /v1/tables/x": {withRoles},
	"GET /v1/topics/x/copies": {withRoles},
	"GET /v1/tables/x/row":    {consumers, "?key=k"},

	"GET /v1/connectors": {everybody},

	"GET /v1/links": {everybody}, "GET /v1/links/x": {describers}, "DELETE /v1/links/x": {developers},
	"PUT /v1/links/x": {developers, `{}`}, "PATCH /v1/links/x": {developers, `{"paused":true}`},
	"POST /v1/links/x/promote": {developers, `{}`},
	"POST /v1/links/x/save":    {developers, `{"topic":"x","into":"y"}`},

	"GET /v1/sinks": {everybody}, "GET /v1/sinks/x": {describers}, "DELETE /v1/sinks/x": {developers},
	"PUT /v1/sinks/x": {developers, `{}`}, "PATCH /v1/sinks/x": {developers, `{"paused":true}`},

	"GET /v1/sources": {everybody}, "GET /v1/sources/x": {describers}, "DELETE /v1/sources/x": {developers},
	"PUT /v1/sources/x": {developers, `{}`}, "PATCH /v1/sources/x": {developers, `{"paused":true}`},
	"POST /v1/webhooks/x": {public},

	"GET /v1/groups": {everybody}, "GET /v1/groups/x": {describers + " consumer"}, "DELETE /v1/groups/x": {developers},
	"POST /v1/groups/x/join": {consumers, `{"topics":["x"]}`}, "POST /v1/groups/x/fetch": {consumers, positionBody},
	"POST /v1/groups/x/commit": {consumers, positionBody}, "POST /v1/groups/x/leave": {consumers, positionBody},
	"POST /v1/groups/x/reset": {consumers, `{"topic":"x","to":"earliest"}`},

	"GET /v1/queues": {everybody}, "GET /v1/queues/x": {describers + " consumer"}, "DELETE /v1/queues/x": {developers},
	"PUT /v1/queues/x": {developers, `{"topic":"x"}`}, "POST /v1/queues/x/receive": {consumers, `{}`},
	"POST /v1/queues/x/ack": {consumers, `{}`}, "POST /v1/queues/x/nack": {consumers, `{}`},
	"POST /v1/queues/x/release": {consumers, `{}`}, "POST /v1/queues/x/reject": {consumers, `{}`},
	"POST /v1/queues/x/extend": {consumers, `{}`},

	"GET /v1/transactions": {everybody}, "GET /v1/transactions/x": {describers + " producer"},
	"POST /v1/transactions/x/init":   {producers, `{}`},
	"POST /v1/transactions/x/commit": {producers, `{"transaction":"1.0"}`},
	"POST /v1/transactions/x/abort":  {producers, `{"transaction":"1.0"}`},

	"GET /v1/auth/whoami": {everybody}, "GET /v1/roles": {everybody}, "GET /v1/tokens": {everybody},
	"POST /v1/auth/check": {admins, `{"principal":"User:x","operation":"describe","resource_type":"cluster"}`},
	"GET /v1/users":       {admins}, "PUT /v1/users/x": {admins, `{"password":"password"}`}, "DELETE /v1/users/x": {admins},
	"POST /v1/tokens": {admins, `{"principal":"User:x"}`}, "DELETE /v1/tokens/x": {admins},
	"GET /v1/acls": {admins}, "POST /v1/acls": {admins, aclsBody}, "POST /v1/acls/delete": {admins, aclsBody},
	"GET /v1/quotas": {admins}, "PUT /v1/quotas/x": {admins, `{}`}, "DELETE /v1/quotas/x": {admins},
	"GET /v1/secrets": {everybody}, "PUT /v1/secrets/x": {developers, `{"value":"v"}`},
	"DELETE /v1/secrets/x": {developers},

	"GET /subjects":                             {everybody},
	"POST /subjects/x":                          {withRoles, schemaBody},
	"DELETE /subjects/x":                        {developers},
	"GET /subjects/x/versions":                  {withRoles},
	"POST /subjects/x/versions":                 {producers, schemaBody},
	"GET /subjects/x/versions/1":                {withRoles},
	"DELETE /subjects/x/versions/1":             {developers},
	"GET /subjects/x/versions/1/schema":         {withRoles},
	"GET /subjects/x/versions/1/referencedby":   {withRoles},
	"GET /schemas":                              {everybody},
	"GET /schemas/types":                        {everybody},
	"GET /schemas/ids/x":                        {everybody},
	"GET /schemas/ids/x/schema":                 {everybody},
	"GET /schemas/ids/x/subjects":               {everybody},
	"GET /schemas/ids/x/versions":               {everybody},
	"POST /compatibility/subjects/x/versions":   {withRoles, schemaBody},
	"POST /compatibility/subjects/x/versions/1": {withRoles, schemaBody},
	"GET /config":                               {everybody},
	"PUT /config":                               {operators, `{"compatibility":"NONE"}`},
	"DELETE /config":                            {operators},
	"GET /config/x":                             {withRoles},
	"PUT /config/x":                             {managers, `{"compatibility":"NONE"}`},
	"DELETE /config/x":                          {managers},
	"GET /mode":                                 {everybody},
	"PUT /mode":                                 {operators, `{"mode":"READWRITE"}`},
	"DELETE /mode":                              {operators},
	"GET /mode/x":                               {withRoles},
	"PUT /mode/x":                               {managers, `{"mode":"READWRITE"}`},
	"DELETE /mode/x":                            {managers},
}

// securedCluster is three brokers with TLS and authentication, and a topic raw with one replica.
type securedCluster struct {
	t        *testing.T
	brokers  []*harness.Broker
	http     *http.Client
	admin    *client.Client
	security *client.Security
}

func startSecuredCluster(t *testing.T) *securedCluster {
	s := harness.NewSecurity(t)
	cluster := harness.StartCluster(t, 1, harness.Options{Security: s})
	c := &securedCluster{t: t, http: s.HTTPClient(t), admin: cluster.Brokers[0].Client(t)}
	c.security = client.NewSecurity(c.admin)
	topic(t, c.admin, "raw", 1)
	cluster.Grow(t, 3)
	c.brokers = cluster.Brokers
	return c
}

// token returns a token of a new principal with a role on all resources.
func (c *securedCluster) token(role string) *client.Token {
	principal := "User:the-" + role
	if role != "nobody" {
		must(c.security.CreateACLs(deadline(c.t), client.ACL{Principal: principal, Role: role, Name: "*"}))(c.t)
	}
	return must(c.security.CreateToken(deadline(c.t), client.TokenSpec{Principal: principal}))(c.t)
}

// send retries while the broker is unavailable, as any client does.
func (c *securedCluster) send(b *harness.Broker, token, call, body string) *http.Response {
	method, path, _ := strings.Cut(call, " ")
	for ctx := deadline(c.t); ; {
		req := must(http.NewRequestWithContext(ctx, method, b.URL+path, strings.NewReader(body)))(c.t)
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		resp := must(c.http.Do(req))(c.t)
		if resp.StatusCode != http.StatusServiceUnavailable && resp.StatusCode != http.StatusGatewayTimeout {
			return resp
		}
		c.read(resp)
	}
}

func (c *securedCluster) read(resp *http.Response) answer {
	defer resp.Body.Close()
	return answer{resp.StatusCode, resp.Header, must(io.ReadAll(resp.Body))(c.t)}
}

// documentedRoutes lists the routes of the OpenAPI document, which httpapi's tests compare with the router.
func (c *securedCluster) documentedRoutes() (calls []string) {
	var doc struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal(c.read(c.send(c.brokers[0], "", "GET /openapi.json", "")).Body, &doc); err != nil {
		c.t.Fatal(err)
	}
	for path, methods := range doc.Paths {
		for method := range methods {
			path := strings.NewReplacer("{partition}", "0", "{topic_id}", "0", "{deployment}", "0", "{version}", "1").Replace(path)
			if method == "get" && strings.HasSuffix(path, "/records") {
				path = strings.ReplaceAll(path, "{topic}", "raw")
			}
			calls = append(calls, strings.ToUpper(method)+" "+regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "x"))
		}
	}
	return calls
}

func TestEveryRouteByEveryRole(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := startSecuredCluster(t)
	produce(t, c.admin, "raw", 0, "v")
	tokens := map[string]string{"anonymous": ""}
	for _, role := range must(c.security.Roles(deadline(t)))(t) {
		tokens[role.Name] = c.token(role.Name).Token
	}
	tokens["nobody"] = c.token("nobody").Token
	calls := c.documentedRoutes()
	if len(calls) != len(routeRules) {
		t.Errorf("%d routes, %d rules", len(calls), len(routeRules))
	}
	for _, call := range calls {
		rule, declared := routeRules[call]
		if !declared {
			t.Errorf("%s has no rule", call)
			continue
		}
		body := rule[1]
		if strings.HasPrefix(body, "?") {
			call, body = call+body, ""
		}
		for role, token := range tokens {
			refusal := map[bool]int{true: http.StatusUnauthorized, false: http.StatusForbidden}[token == ""]
			for n, b := range c.brokers {
				resp := c.send(b, token, call, body)
				a, allowed := c.read(resp), strings.Contains(rule[0], role)
				served := resp.StatusCode < 500 && resp.StatusCode != http.StatusUnauthorized && resp.StatusCode != http.StatusForbidden
				if allowed && !served || !allowed && resp.StatusCode != refusal {
					t.Errorf("%s as %s at broker %d: %d %.200s", call, role, n+1, resp.StatusCode, a.Body)
				}
			}
		}
	}
	t.Logf("%d routes, %d principals, %d brokers", len(calls), len(tokens), len(c.brokers))
}

// TestRevocationEndsStreams logs the delays; authn.TestLeaseExpiresWithoutRefresh checks their bound on a fake clock.
func TestRevocationEndsStreams(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := startSecuredCluster(t)
	produce(t, c.admin, "raw", 0, "v")
	wantEnd := func(b *harness.Broker, name string, cause func(*client.Token)) {
		token := c.token("consumer")
		resp := c.send(b, token.Token, "GET /v1/topics/raw/partitions/0/records?offset=0&follow=true", "")
		defer resp.Body.Close()
		stream := bufio.NewReader(resp.Body)
		must(stream.ReadString('\n'))(t)
		cause(token)
		began := time.Now()
		rest, _ := io.ReadAll(stream) // it ends without its last chunk
		// An overloaded machine can lose the lease at any time.
		if !strings.Contains(string(rest), name) && !strings.Contains(string(rest), "AUTHENTICATION_UNAVAILABLE") {
			t.Errorf("the stream ended with %q, want %s", rest, name)
		}
		t.Logf("%s after %v", name, time.Since(began))
	}
	wantEnd(c.brokers[2], "AUTHENTICATION_FAILED", func(token *client.Token) {
		if err := c.security.RevokeToken(deadline(t), token.ID); err != nil {
			t.Fatal(err)
		}
	})
	monitor := c.token("monitor").Token
	for voters := 0; voters < 3; {
		voters = strings.Count(string(c.read(c.send(c.brokers[0], monitor, "GET /v1/brokers", "")).Body), `"metadata":"voter"`) + 1
	}
	wantEnd(c.brokers[0], "AUTHENTICATION_UNAVAILABLE", func(*client.Token) {
		c.brokers[1].Pause(t)
		c.brokers[2].Pause(t)
	})
	if a := c.read(c.send(c.brokers[0], monitor, "GET /metrics", "")); !strings.Contains(string(a.Body), "wasmill_") {
		t.Errorf("no metrics without a quorum: %.200s", a.Body)
	}
	if a := c.read(must(c.http.Get(c.brokers[0].URL + "/readyz"))(t)); a.Status != http.StatusServiceUnavailable {
		t.Errorf("/readyz without a quorum: %d", a.Status)
	}
	c.brokers[1].Resume(t)
	c.brokers[2].Resume(t)
	if a := c.read(c.send(c.brokers[0], monitor, "GET /v1/topics", "")); !strings.Contains(string(a.Body), "raw") {
		t.Errorf("after the quorum returned: %s", a.Body)
	}
}
