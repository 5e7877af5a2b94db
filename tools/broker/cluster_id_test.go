package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEachFolderKeepsItsOwnClusterID(t *testing.T) {
	idOf := func(folder string) string {
		b, err := Start(Options{Folder: folder})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.ListenAddrs()...))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		metadata, err := kadm.NewClient(client).BrokerMetadata(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return metadata.Cluster
	}
	folder := t.TempDir()
	if first, again, other := idOf(folder), idOf(folder), idOf(t.TempDir()); first != again || first == other {
		t.Errorf("got %s, then %s in the same folder, and %s in another", first, again, other)
	}
}
