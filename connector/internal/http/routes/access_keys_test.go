package routes_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

func TestS3KeysOpenOneTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 2)
		events, gaps := c.LoadTableAs(c.Security.Admin, "main/tables/events"), c.LoadTableAs(c.Security.Admin, "system/tables/gaps")
		own, other := events.Credentials[0].Prefix, gaps.Credentials[0].Prefix
		atN2 := func(r *http.Request) { r.URL.Host, r.Host = "n2:7481", "n2:7481" }
		files := 0
		for uris := []string{events.Location}; len(uris) > 0; uris = uris[1:] {
			uri := uris[0]
			got := c.RequestAs("", clustertest.GetObject(uri), events.Sign).Want(200, "")
			c.RequestAs("", clustertest.GetObject(uri), atN2, events.Sign).Want(200, got.Text)
			c.RequestAs("", clustertest.GetObject(uri), gaps.Sign).Want(403, "only for the table nyala.gaps")
			c.RequestAs("", clustertest.GetObject(strings.Replace(uri, own, strings.TrimSuffix(own, "/")+"0/", 1)), events.Sign).Want(403,
				"only for")
			// It is in the caches.
			c.RequestAs("", clustertest.GetObject(strings.Replace(uri, own, other, 1)), gaps.Sign).Want(404, "NoSuchKey")
			for _, below := range clustertest.ObjectURI.FindAllString(got.Text, -1) {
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
		c := clustertest.StartSecured(t, 1, func(a *configs.Access) { a.KeyLifetime = 17 * time.Minute })
		v := c.LoadTableAs(c.NewToken("reader", time.Time{}, "read:events"), "main/tables/events")
		kept := c.LoadTableAs(c.Security.Admin, "main/tables/events")
		line, token := clustertest.GetObject(v.Location), v.Config["s3.session-token"]
		c.RequestAs("", line, withHeader("Range", "bytes=0-1"), v.Sign).Want(206, "")
		c.RequestAs("", line, withHeader("Range", "bytes=0-1"), v.Sign, withHeader("Range", "bytes=0-2")).Want(403, "SignatureDoesNotMatch")
		c.RequestAs("", line).Want(403, "AccessDenied")
		c.RequestAs("", line, v.Sign, withHeader("X-Amz-Security-Token", "e30"+token[strings.Index(token, "."):])).Want(403, "not signed")
		c.RequestAs("", "GET "+clustertest.EventRowsPath, v.Sign).Want(401, "")
		c.RequestAs("", "GET "+clustertest.EventRowsPath, withHeader("Cookie", "__Host-nyala="+token)).Want(401, "not signed")
		revoke(c, "reader")
		c.RequestAs("", line, v.Sign).Want(403, "revoked")
		c.RequestAs("", line, kept.Sign, func(*http.Request) { time.Sleep(16 * time.Minute) }).Want(403, "RequestTimeTooSkewed")
		time.Sleep(time.Minute)
		c.RequestAs("", line, kept.Sign).Want(403, "<Code>ExpiredToken</Code>")
	})
}
