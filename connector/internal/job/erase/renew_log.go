package erase

// Replaces the files of a node's log daily, because they have the bytes of rows that are dead by now.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/internal/wait"
)

// The log recycles its files, so a node with few writes could keep a row's bytes for years. The files
// do not say how old those bytes are, so the first renewal follows soon after each start.
const (
	renewLogFirst = time.Hour
	renewLogEvery = 24 * time.Hour
	renewLogLimit = 10 * time.Minute // for an attempt, and for the pause after a failed one
)

func (c *Cleaner) renewLogJob(node string) job.Spec {
	return job.Spec{
		Kind: catalog.JobCleanup, Key: "log-" + node, Subject: node, Node: node, Quiet: true, Work: workRenewLog,
		Delay: renewLogFirst, Every: renewLogEvery, RetryMax: renewLogLimit,
		Step: func(ctx context.Context, _ *job.Attempt) error { return c.renewLog(ctx) },
	}
}

// renewLog returns the last error of clearLog, which needs several calls, if the time runs out.
func (c *Cleaner) renewLog(ctx context.Context) error {
	if err := c.Log.Retire(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, renewLogLimit)
	defer cancel()
	for {
		err := c.clearLog(ctx)
		if err == nil || !wait.Sleep(ctx, time.Second) {
			return err
		}
	}
}
