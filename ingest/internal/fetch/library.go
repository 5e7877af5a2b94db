package fetch

// The Kafka library's decompressor, with a bound.

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets/assert"
)

// newLibraryDecompressor returns a decompressor that allocates from pool, and rejects a batch of more than
// BatchBytesMax. The library bounds only the decompressors of its own clients, so this creates a
// client that never connects and takes its decompressor.
func newLibraryDecompressor(pool kgo.Pool) (kgo.Decompressor, error) {
	client, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(BatchBytesMax), kgo.WithPools(pool), kgo.DisableClientMetrics(),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	d, ok := client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	assert.That(ok, "fetch: the client has no decompressor")
	return d, nil
}
