package peer

// The time limits of calls between nodes, and the order in which nodes are called.

import (
	"context"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

const (
	CallLimit = 3 * time.Second  // timeout of a call that writes nothing, or that writes to fast disks
	CallMost  = 30 * time.Second // upper bound of the timeout; the call is then retried
)

// QueryEach queries nodes in parallel, within a time limit. Each node is in exactly one of the
// results.
func QueryEach[T any](ctx context.Context, nodes []string, limit time.Duration,
	ask func(context.Context, string) (T, error)) (answers map[string]T, failed map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	answers, failed = map[string]T{}, map[string]error{}
	for _, node := range nodes {
		all.Go(func() {
			answer, err := ask(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[node] = err
			} else {
				answers[node] = answer
			}
		})
	}
	all.Wait()
	return answers, failed
}

// ConnectedFirst moves the replicas on nodes that are connected and respond to the front, and
// otherwise preserves the order.
func ConnectedFirst(log *raftlog.Log, replicas []catalog.Replica) []catalog.Replica {
	var first, last []catalog.Replica
	for _, r := range replicas {
		if log.Peer(r.Node).Responds {
			first = append(first, r)
		} else {
			last = append(last, r)
		}
	}
	return append(first, last...)
}
