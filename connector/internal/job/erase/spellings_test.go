package erase_test

import (
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
)

func TestPurgeListsAColumnForAnotherSpellingOfItsField(t *testing.T) {
	for _, hashing := range []string{"", "    hash_columns: [email]\n    hash_secret: " + clustertest.Secret + "\n"} {
		synctest.Test(t, func(t *testing.T) {
			c := newPlainPeople(t, "    add:", hashing+"    on_unknown_field: evolve\n    add:")
			defer c.StopAll()
			c.ProduceValues(person(0, 1, ann, ""), `{"Email":"`+ann+`",`+person(0, 2, "", street)[1:],
				`{"Email":"bob",`+person(0, 3, "", "")[1:])
			c.AwaitDecided("n1", 3)
			wantDeleted(c, "events", purging("email is null"), 0, 0)
			wantDeleted(c, "events", purging(isErased), 1, 0, "column Email_2")
			wantDeleted(c, "events", purging("id > 0 and '"+ann+"' = email"), 0, 0, "column Email_2")
			wantDeleted(c, "events", purging("Email_2 = '"+ann+"'"), 1, 0)
			wantDeleted(c, "events", purging(isErased), 0, 0)
			wantErased(c, "n1")
			c.WantColumn("events", "id", "3")
		})
	}
}
