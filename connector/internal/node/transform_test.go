package node_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

// TestTransformsChange: rows stop matching the condition, the power is cut, and then the format,
// the condition and the secret change. Verify decodes each record with its original settings.
func TestTransformsChange(t *testing.T) {
	const first, second = "the first of two secrets", "the second of two secrets"
	row := func(id int, secret, text string) string {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(text))
		return fmt.Sprintf("7|%d|%x", id, mac.Sum(nil))
	}
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.Config+`    write: changes
    on_unknown_field: evolve
    where: text != gone
    drop_fields: [pin]
    constants: {tenant: 7}
    hash_columns: [text]
    hash_secret: `+first, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		c.Send(0, `{"id":1,"text":"a","pin":1}`, `{"id":2,"text":"b"}`, `{"id":3,"text":"c"}`, `{"id":9,"text":"gone"}`)
		c.Await("n1", 3)
		c.Send(0, `{"id":2,"text":"gone"}`, `{"id":3}`, `{"id":3,"text":"back"}`)
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id, 0.5)
		}
		c.StartAll()
		c.AwaitRead("n1", 0, 7)

		file := *c.Config
		file.Connectors = slices.Clone(file.Connectors)
		k := &file.Connectors[0]
		k.Format, k.Schema.Text = configs.FormatProtobuf, `syntax = "proto3"; message M { int64 id = 1; string text = 2; int32 pin = 3; }`
		k.Where, k.HashSecret = "id < 5", second
		c.ChangeTo(&file, 2)
		c.Send(0, "\x08\x04\x12\x04gone\x18\x01", "\x08\x05\x12\x01e")
		c.AwaitRead("n1", 0, 9)
		c.WantEvents("n2", []string{row(1, first, "a"), row(3, first, "back"), row(4, second, "gone")}, "tenant", "id", "text")
		c.AwaitDeadLetters("n1", 0)
		c.WantExact("n3", "events", 3)
		var dump strings.Builder
		if err := c.Nodes["n1"].Catalog.Snapshot().Dump(&dump); err != nil || !strings.Contains(dump.String(), `"hash_secret":"***"`) ||
			c.EventsSchema("n1").Position("pin") >= 0 {
			t.Errorf("want the secret hidden, and no column for the dropped field: %v\n%s", err, &dump)
		}
		c.StopAll()
	})
}
