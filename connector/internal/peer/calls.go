package peer

// Small calls between nodes, over the connections of the log.

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// The methods of small calls between nodes (raftlog.Log.Call).
const (
	MethodHello    = 1 // asks who a node is and whether it knows a cluster
	MethodRegister = 2 // asks a member of the system group to register the caller
	MethodManifest = 3 // asks for the durable manifest of a group
	MethodRested   = 4 // asks which tablets are ready to sleep
	MethodRemains  = 5 // asks what a node has of groups that lost a majority
	MethodGoOn     = 6 // has a node go on with its catalog alone
	MethodClock    = 7 // asks for a node's clock
	MethodDialBack = 8 // has a node connect to the caller
)

const (
	CallLimit = 3 * time.Second  // of a call that writes nothing, and of one that does while disks are fast
	CallMost  = 30 * time.Second // no call waits longer: it is made again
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

// AskEach queries nodes in parallel, within a time limit. Each node is in exactly one of the results.
func AskEach[T any](ctx context.Context, nodes []string, limit time.Duration,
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

// ConnectedFirst puts replicas into the order in which to ask them, and keeps it otherwise.
func ConnectedFirst(log *raftlog.Log, replicas []catalog.Replica) []catalog.Replica {
	var first, last []catalog.Replica
	for _, r := range replicas {
		if log.Connected(r.Node) {
			first = append(first, r)
		} else {
			last = append(last, r)
		}
	}
	return append(first, last...)
}
