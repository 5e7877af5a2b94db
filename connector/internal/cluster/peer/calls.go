package peer

// Small RPCs between nodes, over the log's connections.

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// The RPC methods (raftlog.Log.Call).
const (
	MethodHello        = 1 // returns a node's identity and whether it knows a cluster
	MethodRegister     = 2 // registers the caller through a member of the system group
	MethodManifest     = 3 // returns the durable manifest of a group
	MethodRested       = 4 // returns which tablets are ready to sleep
	MethodReplicaState = 5 // returns the state of a node's replicas after quorum loss
	MethodForceLeader  = 6 // makes a node the catalog's only voter
	MethodClock        = 7 // returns a node's clock
	MethodDialBack     = 8 // makes a node connect to the caller
	MethodGauges       = 9 // returns the cluster's metrics

	MethodRoster      = 12 // returns the nodes in a node's catalog
	MethodRelayStatus = 11 // returns the report of a node that the caller cannot reach
	MethodExempt      = 14 // returns the files of a tablet that lack some keys
	MethodRemnants    = 15 // returns the files of a tablet with rows that were dead at its horizon
	MethodDeletes     = 16 // returns when some keys of a tablet may have been deleted
)

const (
	CallLimit = 3 * time.Second  // timeout of a call that writes nothing, or that writes to fast disks
	CallMost  = 30 * time.Second // upper bound of the timeout; the call is then retried
)

// Call sends a request to a node and decodes its JSON response, within CallLimit. A []byte is sent as
// it is, and any other request as JSON.
func Call[T any](ctx context.Context, log *raftlog.Log, node string, method uint8, request any) (out T, err error) {
	body, raw := request.([]byte)
	if !raw && request != nil {
		if body, err = json.Marshal(request); err != nil {
			return out, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, CallLimit)
	defer cancel()
	if body, err = log.Call(ctx, node, method, body); err == nil {
		err = json.Unmarshal(body, &out)
	}
	return out, err
}

// Serve decodes the JSON request of a Call, passes it to handle, and encodes the response.
func Serve[Q, A any](ctx context.Context, body []byte, handle func(context.Context, Q) (A, error)) ([]byte, error) {
	var request Q
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, fmt.Errorf("connector: invalid request from another node: %w", err)
	}
	response, err := handle(ctx, request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(response)
}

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
