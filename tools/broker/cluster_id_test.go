package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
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

	// Earlier releases stored kfake's default id, and the nodes that have read from such a folder know it.
	old := t.TempDir()
	earlier, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.DataDir(old), kfake.SyncWrites())
	if err != nil {
		t.Fatal(err)
	}
	earlier.Close()
	if got := idOf(old); got != "kfake" {
		t.Errorf("got %s in the folder of an earlier release, want kfake", got)
	}
}
