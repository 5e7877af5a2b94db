package cold_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/internal/connector/placetest"
	"nyala/store/rowset"
)

// Somebody deletes an object by mistake, which in a versioned bucket only hides it.
func TestObjectWithAnOldVersionIsNotGivenUp(t *testing.T) {
	const to = "s3://" + placetest.Bucket
	settings := configs.S3{Endpoint: "http://" + placetest.S3Server, Region: "r"}
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	config := strings.Replace(clustertest.ColdConfig, clustertest.ColdTo, to, 1)
	config = strings.Replace(config, "{to: /lake}", fmt.Sprintf("{to: '%s', endpoint: '%s', region: r}", to, settings.Endpoint), 1)

	synctest.Test(t, func(t *testing.T) {
		network := placetest.NewNetwork(t)
		bucket := placetest.StartS3(network)
		bucket.EnableVersioning()
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.DialDestination, c.SleepAfter = network.Dial, 10*time.Second
		c.StartAll()
		defer c.StopAll()
		c.Send(0, "{"+clustertest.OrderKey(3, 1)+"}")
		c.AwaitCold("events", 1)

		p, err := place.Open(to, place.Options{S3: settings, Env: c.Nodes["n1"].ExportPlaces().Env, Dial: network.Dial})
		c.Must(err)
		defer p.Close()
		keys := bucket.Keys()
		key := keys[slices.IndexFunc(keys, func(key string) bool { return path.Ext(key) == rowset.ParquetSuffix })]
		content, err := place.Read(t.Context(), p, key)
		c.Must(err)
		c.Must(p.Sweep(t.Context(), path.Dir(key), func(name string) bool { return name == path.Base(key) }))

		rejected := remedytest.Try(c, "unsafe", "drop-rowset", to+"/"+key, "--yes")
		r := remedytest.Follow(c, rejected.String(), "make that the current version, or delete it if it is damaged")
		c.Must(p.Put(t.Context(), key, content))
		r.WantRows("events", "id", "1")
	})
}
