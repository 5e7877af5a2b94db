package connector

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
		c := newClusterOf(t, 3, 3, 1, clusterConfig+`    write: changes
    on_unknown_field: evolve
    where: text != gone
    drop_fields: [pin]
    constants: {tenant: 7}
    hash_columns: [text]
    hash_secret: `+first, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		c.send(0, `{"id":1,"text":"a","pin":1}`, `{"id":2,"text":"b"}`, `{"id":3,"text":"c"}`, `{"id":9,"text":"gone"}`)
		c.await("n1", 3)
		c.send(0, `{"id":2,"text":"gone"}`, `{"id":3}`, `{"id":3,"text":"back"}`)
		for _, id := range []string{"n1", "n2", "n3"} {
			c.kill(id, 0.5)
		}
		c.startAll()
		c.awaitRead("n1", 0, 7)

		file := *c.config
		file.Connectors = slices.Clone(file.Connectors)
		k := &file.Connectors[0]
		k.Format, k.Schema.Text = configs.FormatProtobuf, `syntax = "proto3"; message M { int64 id = 1; string text = 2; int32 pin = 3; }`
		k.Where, k.HashSecret = "id < 5", second
		c.changeTo(&file, 2)
		c.send(0, "\x08\x04\x12\x04gone\x18\x01", "\x08\x05\x12\x01e")
		c.awaitRead("n1", 0, 9)
		c.wantEvents("n2", []string{row(1, first, "a"), row(3, first, "back"), row(4, second, "gone")}, "tenant", "id", "text")
		c.awaitLetters("n1", 0)
		c.wantExact("n3", "events", 3)
		var dump strings.Builder
		if err := c.nodes["n1"].catalog.Snapshot().Dump(&dump); err != nil || !strings.Contains(dump.String(), `"hash_secret":"***"`) ||
			c.eventsSchema("n1").Position("pin") >= 0 {
			t.Errorf("want the secret hidden, and no column for the dropped field: %v\n%s", err, &dump)
		}
		c.stopAll()
	})
}
