package erase_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/schema"
)

func TestPurgeLeadsToEveryCopyOfAValue(t *testing.T) {
	const definition = `
tables:
  - name: events
    columns: [{name: id, type: int64}, {name: email, type: string, nullable: true}, {name: x, type: json, nullable: true}]
    primary_key: [id]
  - {name: logins, columns: [{name: id, type: int64}, {name: email, type: string}], primary_key: [id]}
connectors:
  - {name: app, topics: [app], table: events, rescue: x, fields: {email: contact.email}}
  - {name: logins, topics: [logins], table: logins, on_unknown_field: dead_letter}`
	clustertest.OnOneNode(t, definition, func(t *testing.T, node clustertest.OneNode) {
		c := node.Cluster
		c.Send(0, `{"id":1,"contact":"Ann <`+ann+`>"}`, `{"id":2,"contact":{"email":"bob"}}`)
		c.ProduceTo("logins", kgo.StringRecord(`{"id":1,"email":"`+ann+`","more":1}`), kgo.StringRecord(`{"id":2,"email":"bob"}`))
		c.AwaitDeadLetters("n1", 1)
		remedytest.Nyala(c, "apply", remedytest.Edited(c, "on_unknown_field: dead_letter", "on_unknown_field: ignore"))
		remedytest.Nyala(c, "dead-letters", "replay")

		purge := []string{"delete", "events", "--where", isErased, "--purge", "--yes"}
		r := remedytest.Follow(c, remedytest.Try(c, purge...).String(), "purge the right ones by key, or add --contains TEXT")
		printed := r.Nyala(append(purge, "--contains", ann)...)
		r.WantRows("events", "id", "2")

		r = remedytest.Follow(c, printed.String(), "of other tables with these values: see nyala dead-letters delete")
		printed = r.Run("nyala dead-letters delete", ann)
		r.WantRows(schema.DeadLettersTable, "offset")

		r = remedytest.Follow(c, printed.String(), "the rows of replayed dead letters: purge them with nyala delete")
		r.Run("nyala delete", "logins", "--where", isErased, "--purge")
		r.WantRows("logins", "id,email", "2|bob")
	})
}
