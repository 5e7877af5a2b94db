package node_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

// vended is a table as an engine has loaded it.
type vended struct {
	Location    string                    `json:"metadata-location"`
	Credentials []struct{ Prefix string } `json:"storage-credentials"`
	Config      map[string]string
}

func vend(c *clustertest.Cluster, token, table string) (v vended) {
	c.Must(json.Unmarshal([]byte(request(c, token, "GET /iceberg/v1/namespaces/"+table).want(200, "").text), &v))
	return v
}

func (v vended) sign(r *http.Request) {
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	*r = *signer.SignV4(*r, v.Config["s3.access-key-id"], v.Config["s3.secret-access-key"], v.Config["s3.session-token"], "us-east-1")
}

func getObject(uri string) string { return "GET " + strings.TrimPrefix(uri, "s3:/") }

func TestS3KeysOpenOneTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 2)
		events, gaps := vend(c, c.Security.Admin, "main/tables/events"), vend(c, c.Security.Admin, "system/tables/gaps")
		own, other := events.Credentials[0].Prefix, gaps.Credentials[0].Prefix
		atN2 := func(r *http.Request) { r.URL.Host, r.Host = "n2:7481", "n2:7481" }
		files := 0
		for uris := []string{events.Location}; len(uris) > 0; uris = uris[1:] {
			uri := uris[0]
			got := request(c, "", getObject(uri), events.sign).want(200, "")
			request(c, "", getObject(uri), atN2, events.sign).want(200, got.text)
			request(c, "", getObject(uri), gaps.sign).want(403, "only for the table nyala.gaps")
			request(c, "", getObject(strings.Replace(uri, own, strings.TrimSuffix(own, "/")+"0/", 1)), events.sign).want(403, "only for")
			request(c, "", getObject(strings.Replace(uri, own, other, 1)), gaps.sign).want(404, "NoSuchKey") // it is in the caches
			for _, below := range objectURI.FindAllString(got.text, -1) {
				if !strings.Contains(below, "ticket") && !strings.HasSuffix(uri, ".parquet") {
					uris = append(uris, below)
					files += strings.Count(below, ".parquet")
				}
			}
		}
		if files == 0 {
			t.Error("no data file was read")
		}
	})
}

func TestS3KeysAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1, func(a *configs.Access) { a.KeyLifetime = 17 * time.Minute })
		v := vend(c, newToken(c, "reader", time.Time{}, "read:events"), "main/tables/events")
		kept := vend(c, c.Security.Admin, "main/tables/events")
		line, token := getObject(v.Location), v.Config["s3.session-token"]
		request(c, "", line, withHeader("Range", "bytes=0-1"), v.sign).want(206, "")
		request(c, "", line, withHeader("Range", "bytes=0-1"), v.sign, withHeader("Range", "bytes=0-2")).want(403, "SignatureDoesNotMatch")
		request(c, "", line).want(403, "AccessDenied")
		request(c, "", line, v.sign, withHeader("X-Amz-Security-Token", "e30"+token[strings.Index(token, "."):])).want(403, "not signed")
		request(c, "", "GET "+eventRows, v.sign).want(401, "")
		request(c, "", "GET "+eventRows, withHeader("Cookie", "__Host-nyala="+token)).want(401, "not signed")
		revoke(c, "reader")
		request(c, "", line, v.sign).want(403, "revoked")
		request(c, "", line, kept.sign, func(*http.Request) { time.Sleep(16 * time.Minute) }).want(403, "RequestTimeTooSkewed")
		time.Sleep(time.Minute)
		request(c, "", line, kept.sign).want(403, "<Code>ExpiredToken</Code>")
	})
}
