package ingest

// Stalls: the causes in Kafka that hold records back, and how the status shows them.

import (
	"fmt"
	"time"

	"nyala/internal/codes"
)

// Stall is a cause in Kafka that holds records back. Denied topics are in Survey.Denied instead.
type Stall struct {
	Code         string // quota, open_transaction or group_denied
	Text, Remedy string
	Blocks       bool // it needs an operator; otherwise it only delays records
}

// waiting is what the last check of lagging partitions found out about an owner that gets no records.
// It is reset when records arrive.
type waiting struct {
	withheldSince time.Time        // since when fetches have not returned committed records; zero if there are none
	transaction   *openTransaction // that holds the partition, or nil
}

func (o *owner) waiting() (w waiting, unfetched bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.waiting, o.mu.state == Running && o.mu.high > o.mu.nextFromKafka
}

// setWaiting records the result of a check, unless records have arrived since it found the owner at
// an offset.
func (o *owner) setWaiting(at int64, w waiting) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.nextFromKafka == at {
		o.mu.waiting = w
	}
}

// stallReason returns why Kafka holds back the records of a partition, if it does.
func (s *session) stallReason(o *owner, now time.Time) codes.Reason {
	switch w, unfetched := o.waiting(); {
	case !unfetched:
		return codes.Reason{}
	case w.transaction != nil:
		return codes.Reasonf(codes.OpenTransaction, "waits at offset %d for an open transaction", w.transaction.offset)
	case s.throttles.lasting(now):
		return codes.Reasonf(codes.Quota, "a quota in Kafka throttles its fetches")
	}
	return codes.Reason{}
}

// stalls returns what holds back the records of the session's partitions, which must be sorted.
func (s *session) stalls(owners []*owner, now time.Time) (list []Stall) {
	if quota := s.quotaStall(owners, now); quota.Code != "" {
		list = append(list, quota)
	}
	for _, o := range owners {
		if w, unfetched := o.waiting(); unfetched && w.transaction != nil {
			list = append(list, w.transaction.stall(now))
		}
	}
	return list
}

func groupDeniedStall(group string) Stall {
	return Stall{Code: codes.GroupDenied, Blocks: true, Remedy: "allow Read on the group",
		Text: fmt.Sprintf("this cluster's Kafka user is not authorized for the consumer group %s", group)}
}

// markDenied makes the lag of the denied topics unknown. Their last known end proves nothing.
func (st *ConnectorStatus) markDenied(now time.Time) {
	for i := range st.Partitions {
		p := &st.Partitions[i]
		since, denied := st.Survey.Denied[p.Topic]
		if !denied {
			continue
		}
		p.markLagUnknown(max(now.Sub(since).Seconds(), 1))
		if p.State == Running && !p.Held {
			p.Code, p.Reason = codes.TopicDenied, topicDenied
		}
	}
	for _, since := range st.Survey.Denied {
		st.LagUnknown = true
		st.LagRecords = max(st.LagRecords, 1)
		st.LagSeconds = max(st.LagSeconds, now.Sub(since).Seconds(), 1)
	}
}

func (c *Connector) logStall(s Stall) {
	c.options.Logger.Warn("Kafka holds records back", "code", s.Code, "reason", s.Text, "remedy", s.Remedy)
}
