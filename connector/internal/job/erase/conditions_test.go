package erase_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func TestPurgeComparesJSONByItsType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 1)
		defer c.StopAll()
		unknown := strings.Replace(person(0, 7, "bob", ""), `{"n":7}`, `{"n":"n/a"}`, 1)
		c.ProduceValues(person(0, 9, "bob", ""), person(0, 120, ann, ""), unknown, `{"extra":{"n":1e3}}`, `{"extra":{"n":5}}`)
		c.AwaitDecided("n1", 5)
		exportNow(c)
		wantDeleted(c, "events", api.DeleteRequest{Where: []string{"not extra.n = 9"}, DryRun: true}, 2, 0)
		wantDeleted(c, "events", api.DeleteRequest{Where: []string{"not extra.n <= 9"}, DryRun: true}, 1, 0)
		wantDeleted(c, "events", purging("extra.n > 100"), 1, 1)
		wantErased(c, "n1", "lake")
		c.WantColumn("events", "id", "7", "9")
		wantInExport(c, "id", "7", "9")
	})
}

func TestDoubtfulConditionsDeleteNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := peopleCluster(t, 1, noExport, "")
		c.StartAll()
		defer c.StopAll()
		c.ProduceValues(person(0, 1, "a", "a"), person(0, 2, "text", "b"))
		c.AwaitDecided("n1", 2)
		for _, purge := range []bool{false, true} {
			_, err := tryDelete(c, "events", api.DeleteRequest{Where: []string{"id > 0", "email != text"}, Purge: purge})
			clustertest.WantRemote(t, err, "bad_request", "also the name of a column")
			_, err = tryDelete(c, "events", api.DeleteRequest{Where: []string{"email > 100"}, Purge: purge})
			clustertest.WantRemote(t, err, "bad_request", "9 is above 100")
			_, err = tryDelete(c, "events", api.DeleteRequest{Where: []string{"extra.seen < '30d ago'"}, Purge: purge})
			clustertest.WantRemote(t, err, "bad_request", "a relative time needs")
		}
		wantDeleted(c, "events", api.DeleteRequest{Where: []string{"email = 'text'"}}, 1, 0)
		c.WantColumn("events", "id", "1")
	})
}

func TestPurgeByAPathThatTheConnectorRemoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 1, "    add:", "    fields: {email: extra.email}\n    hash_columns: [email]\n"+
			"    hash_secret: "+clustertest.Secret+"\n    drop_fields: [extra.phone]\n    add:")
		defer c.StopAll()
		c.ProduceValues(strings.Replace(person(0, 1, "", ""), `{"n":1}`, `{"email":"`+ann+`","phone":"555"}`, 1))
		c.AwaitDecided("n1", 1)
		_, err := tryDelete(c, "events", purging("extra.email = '"+ann+"'"))
		clustertest.WantRemote(t, err, "bad_request", "extra.email is hashed")
		d := wantDeleted(c, "events", purging("extra.phone = '555'"), 0, 0)
		if !strings.Contains(strings.Join(d.OutOfReach, ""), "extra.phone") {
			t.Errorf("got %q out of reach", d.OutOfReach)
		}
		wantDeleted(c, "events", purging("extra.email = '"+ann+"' or email = '"+ann+"'"), 1, 0)
	})
}
