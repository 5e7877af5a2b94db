package tokens_test

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/accessfiles"
	"nyala/connector/internal/clustertest"
)

func atNode(id string) func(*http.Request) {
	return func(r *http.Request) { r.URL.Host, r.Host = id+":7481", id+":7481" }
}

// withOwnTokenFiles starts three nodes that each have a copy of the tokens file, with the token reader.
func withOwnTokenFiles(t *testing.T) (c *clustertest.Cluster, reader string) {
	c = clustertest.New(t, 3, 1, 1)
	s := c.Secure(clustertest.Enforced)
	reader = c.NewToken("reader", time.Time{}, "read:events", "monitor")
	text, err := os.ReadFile(s.Path("tokens.yaml"))
	c.Must(err)
	for _, id := range c.IDs() {
		c.Must(os.WriteFile(s.Path(id+".yaml"), text, 0o600))
	}
	s.Access.TokensFile = "{node}.yaml"
	c.StartAll()
	t.Cleanup(c.StopAll)
	c.AwaitHealthy("n1")
	time.Sleep(2 * time.Second)
	return c, reader
}

func wantEverywhere(c *clustertest.Cluster, token string, status int) {
	c.T.Helper()
	for _, id := range c.IDs() {
		c.RequestAs(token, "GET /api/v1/tables/events", atNode(id)).Want(status, "")
	}
}

func TestRevocationReachesANodeThatWasDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, reader := withOwnTokenFiles(t)
		keys := c.LoadTableAs(reader, "main/tables/events")
		c.Stop("n3")
		c.RequestAs(c.Security.Admin, "DELETE /api/v1/tokens/writer").Want(404, "token_not_found")
		c.RequestAs(c.Security.Admin, "DELETE /api/v1/tokens/reader").Want(200, "[\n    \"n3\"\n  ]")
		c.RequestAs("", clustertest.GetObject(keys.Location), atNode("n2"), keys.Sign).Want(403, "revoked")

		c.Stop("n1")
		c.Stop("n2")
		c.Start("n3")
		c.RequestAs(reader, "GET /api/v1/tables/events", atNode("n3")).Want(503, "no_quorum")
		c.RequestAs(c.Security.Admin, "GET /api/v1/nodes", atNode("n3")).Want(200, "")
		c.Start("n1")
		c.RequestAs("", clustertest.GetObject(keys.Location), atNode("n3"), keys.Sign).Want(403, "revoked")
		c.Start("n2")
		wantEverywhere(c, reader, 401)
	})
}

func TestRotationAndRevocationInOneFileReachAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first := withOwnTokenFiles(t)
		file := c.Security.Path("n2.yaml")
		rotate := func(more string) string {
			token, hash := access.NewToken()
			c.RequestAs(c.Security.Admin, "POST /api/v1/tokens/reader/rotate?sha256="+hash+more).Want(200, "[]")
			c.Must(accessfiles.ReplaceHash(file, "reader", hash))
			wantEverywhere(c, token, 200)
			return token
		}
		second := rotate("&overlap=10s")
		c.RequestAs(second, "GET /api/v1/definition").Want(403, "reader lacks the right admin")
		time.Sleep(5 * time.Second)
		wantEverywhere(c, first, 200)
		time.Sleep(5 * time.Second)
		wantEverywhere(c, first, 401)
		third := rotate("")
		wantEverywhere(c, second, 401)
		c.WantNote("")
		var dump strings.Builder
		c.Must(c.Nodes["n1"].Catalog.Snapshot().Dump(&dump))
		if strings.Count(dump.String(), "secret ") != 3 {
			t.Errorf("the catalog has:\n%s", &dump)
		}

		c.Must(accessfiles.RevokeToken(file, "reader"))
		c.WantNote("")
		wantEverywhere(c, third, 401)
		again, err := accessfiles.CreateToken(file, configs.Token{Name: "reader", Rights: configs.Rights{"read:events"}})
		c.Must(err)
		c.RequestAs(again, "GET /api/v1/tables/events", atNode("n2")).Want(200, "")
		wantEverywhere(c, third, 401)
	})
}
