package feature

// What a feature adds to a node.

import (
	"context"
	"fmt"

	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/duty"
	"nyala/connector/internal/status"
)

// Feature is a capability of a node that lives in a package of its own.
type Feature interface {
	// Parts is called once, before the node serves its first request.
	Parts() Parts
}

// Parts are what a feature adds to a node. Each field is optional.
type Parts struct {
	Routes    []Route
	PeerCalls []peer.Handler
	Jobs      job.Source    // long work, which the node retries, fences, lists and cancels
	Loops     []Loop        // work that needs none of that
	Duties    duty.Source   // recurring work whose last success the catalog records
	Status    status.Source // what the feature adds to the status, the metrics and the events

	// FollowDefinition gets the definition that the node runs, after each change of the catalog and
	// periodically. The node reports a revision as running only afterwards, so it must be quick.
	FollowDefinition func(*definition.Running)
	// CheckRead may reject a user's read of a table. The name is "" if the request may read any table.
	CheckRead func(table string) error
}

// Loop is a goroutine of a feature. Run must return when its context is done.
type Loop struct {
	From Stage
	Run  func(context.Context)
}

// Stage is how far a node has got in its start.
type Stage int

// The stages. The zero value is the last one, because any work is safe from then on.
const (
	CaughtUp Stage = iota // the node's catalog has everything that was committed before the node joined
	Joined                // the node is a member of its cluster, but its catalog may be outdated
	Opened                // the node has opened its files, and may never reach a cluster
)

// Find returns the feature of type F, for tests that call a feature directly. It panics if there is none.
func Find[F Feature](features []Feature) F {
	for _, f := range features {
		if found, ok := f.(F); ok {
			return found
		}
	}
	panic(fmt.Sprintf("feature: the node has no %T", *new(F)))
}
