package seek

// Completes a pause whose cut has records of a topic that the connector no longer reads.

import (
	"context"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/position"
	"nyala/connector/internal/job"
	"nyala/ingest"
)

const (
	unreadDelay = 3 * time.Second // most pauses are complete by then
	unreadEvery = 10 * time.Second
)

// jobs implements job.Source. After a crash, tablets have records above the checkpoints. If their
// topic is then removed from the connector or from Kafka, nobody reads up to the cut.
func (s *Server) jobs(view *catalog.Snapshot) (jobs []job.Spec) {
	for _, k := range view.Connectors {
		if k.Desired == catalog.Running || k.Cutting || k.Restored || k.AtCut(s.System.Catalog.Checkpoint) {
			continue
		}
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobPause, Key: k.Name, Subject: "connector " + k.Name, Delay: unreadDelay, Every: unreadEvery,
			AtOnce:   jobsAtOnce,
			RetryMax: unreadEvery, Quiet: true, Required: "resume the connector instead",
			Step: func(ctx context.Context, a *job.Attempt) error { return s.leaveUnread(ctx, a.View, k) },
		})
	}
	return jobs
}

func (s *Server) leaveUnread(ctx context.Context, view *catalog.Snapshot, k *catalog.Connector) error {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	c, _, err := s.find(ctx, k.Name)
	if err != nil {
		return err
	}
	o, err := s.OptionsOf(c)
	if err != nil {
		return err
	}
	logs, err := ingest.OpenLogs(ctx, o)
	if err != nil {
		return err
	}
	defer logs.Close()
	if logs.Kafka != k.Kafka {
		record := o.Host.Positions().(position.Record)
		if err := checkVotes(ctx, record, logs.Kafka); err != nil { // the other nodes may still read up to the cut
			return err
		}
	}
	command := catalog.LeaveUnread{Connector: k.Name, Version: k.InForce().Version}
	for _, p := range k.InForce().From {
		isRead := slices.ContainsFunc(logs.Partitions, func(l ingest.Log) bool { return l.Source.Topic == p.Topic })
		if !isRead && !slices.Contains(command.Topics, p.Topic) {
			command.Topics = append(command.Topics, p.Topic)
		}
	}
	if slices.Equal(command.Topics, k.Unread) {
		return nil
	}
	_, err = s.System.Commit(ctx, catalog.Fenced{Revision: view.Definition.Newest().Number, Command: command})
	return err
}
