package peer

// Small RPCs between nodes, over the log's connections.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"nyala/offsets/assert"
	"nyala/raftlog"
)

// Method is an RPC with a request of type Q and a response of type A. The package that handles it
// declares it once, so the compiler checks that both sides agree:
//
//	var clockMethod = peer.Method[peer.None, clockReading]{Number: 7, Name: "clock"}
//
// A []byte is sent as it is, None as an empty body, and any other type as JSON.
type Method[Q, A any] struct {
	// Number identifies the method on the wire. Nodes of other releases send it too, so it never changes,
	// and is never reused. TestPeerMethodsKeepTheirNumbers in package node lists the numbers.
	Number  uint8
	Name    string
	Timeout time.Duration // 0 means CallLimit
}

// None is the type of a request or a response without content.
type None struct{}

// Call sends a request to a node, and returns its response.
func (m Method[Q, A]) Call(ctx context.Context, log *raftlog.Log, node string, request Q) (response A, err error) {
	body, err := encodeBody(request)
	if err != nil {
		return response, err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(m.Timeout, CallLimit))
	defer cancel()
	if body, err = log.Call(ctx, node, m.Number, body); err != nil {
		return response, err
	}
	return decodeBody[A](body)
}

// Handle returns a Handler that answers the method's calls with handle.
func (m Method[Q, A]) Handle(handle func(context.Context, Q) (A, error)) Handler {
	return m.HandleFrom(func(ctx context.Context, _ string, request Q) (A, error) { return handle(ctx, request) })
}

// HandleFrom is Handle for a function that needs to know which node is calling.
func (m Method[Q, A]) HandleFrom(handle func(ctx context.Context, from string, request Q) (A, error)) Handler {
	return Handler{Number: m.Number, Name: m.Name, serve: func(ctx context.Context, from string, body []byte) ([]byte, error) {
		request, err := decodeBody[Q](body)
		if err != nil {
			return nil, fmt.Errorf("connector: invalid %s request from node %s: %w", m.Name, from, err)
		}
		response, err := handle(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return encodeBody(response)
	}}
}

// Handler answers the calls of one Method.
type Handler struct {
	Number uint8
	Name   string
	serve  func(ctx context.Context, from string, body []byte) ([]byte, error)
}

// Handlers are the methods that a node answers, by their numbers. The node adds all of them before it
// answers the first call.
type Handlers map[uint8]Handler

// Add adds handlers. It panics if a number is in use, because one method would get the other's requests.
func (h Handlers) Add(handlers ...Handler) {
	for _, next := range handlers {
		other, used := h[next.Number]
		assert.That(!used, "peer: the methods %q and %q both have the number %d", other.Name, next.Name, next.Number)
		h[next.Number] = next
	}
}

// Answer handles a call from another node.
func (h Handlers) Answer(ctx context.Context, from string, method uint8, body []byte) ([]byte, error) {
	handler, known := h[method]
	if !known {
		return nil, fmt.Errorf("connector: call from %s: unknown method %d: the caller may run a newer nyala", from, method)
	}
	return handler.serve(ctx, from, body)
}

func encodeBody(value any) ([]byte, error) {
	switch value := value.(type) {
	case None:
		return nil, nil
	case []byte:
		return value, nil
	default:
		return json.Marshal(value)
	}
}

func decodeBody[T any](body []byte) (value T, err error) {
	switch to := any(&value).(type) {
	case *None:
	case *[]byte:
		*to = body
	default:
		err = json.Unmarshal(body, to)
	}
	return value, err
}
