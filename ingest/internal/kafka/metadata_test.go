package kafka

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestRecreatedTopicHasAnotherID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := connect(t, newBroker(t).connection)
		old := fill(t, client).Source.Topic
		if AreDeleted(t.Context(), client, old) {
			t.Error("an existing topic counts as deleted")
		}

		admin := kadm.NewClient(client)
		if _, err := admin.DeleteTopic(t.Context(), "app"); err != nil {
			t.Fatal(err)
		}
		if _, _, err := TopicIDs(t.Context(), client, "app"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("a deleted topic got %v, want it to be unknown", err)
		}

		if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "app"); err != nil {
			t.Fatal(err)
		}
		if ids, _, err := TopicIDs(t.Context(), client, "app"); err != nil || ids["app"] == old {
			t.Errorf("got %v, %v, want another id than %s", ids, err, old)
		}
		if !AreDeleted(t.Context(), client, old) {
			t.Error("the old id does not count as deleted")
		}
	})
}
