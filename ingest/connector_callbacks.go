package ingest

// The adapter from the deprecated callbacks of Options to Host. No other file reads those fields.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"nyala/offsets"
	"nyala/store/schema"
)

// host returns the Host, or the one that the deprecated callbacks form.
func (o *Options) host() Host {
	if o.Host != nil {
		return o.Host
	}
	return callbackHost{o}
}

// checkHost rejects callbacks beside a Host, because they would never be called.
func (o *Options) checkHost() error {
	if o.Host == nil {
		return nil
	}
	var set []string
	for name, isSet := range map[string]bool{
		"Accounts":         o.Accounts != nil,
		"Acquire":          o.Acquire != nil,
		"Attempted":        o.Attempted != nil,
		"Awaited":          o.Awaited != nil,
		"BeginTruncation":  o.BeginTruncation != nil,
		"BrokerFailed":     o.BrokerFailed != nil,
		"ChangeTable":      o.ChangeTable != nil,
		"Checkpoint":       o.Checkpoint != nil,
		"CountsIdle":       o.CountsIdle != nil,
		"CreateCheckpoint": o.CreateCheckpoint != nil,
		"CurrentMembers":   o.CurrentMembers != nil,
		"DeadLetters":      o.DeadLetters != nil,
		"Decided":          o.Decided != nil,
		"Decisions":        o.Decisions != nil,
		"DiskFull":         o.DiskFull != nil,
		"EarlierRuns":      o.EarlierRuns != nil,
		"Freshness":        o.Freshness != nil,
		"HasRead":          o.HasRead != nil,
		"HoldExpiry":       o.HoldExpiry != nil,
		"Idle":             o.Idle != nil,
		"Members":          o.Members != nil,
		"Mirrors":          o.Mirrors != nil,
		"NoteTopic":        o.NoteTopic != nil,
		"Overflows":        o.Overflows != nil,
		"Positions":        o.Positions != nil,
		"RaiseCheckpoints": o.RaiseCheckpoints != nil,
		"Reaches":          o.Reaches != nil,
		"Release":          o.Release != nil,
		"SettingsVersions": o.SettingsVersions != nil,
		"TableConnectors":  o.TableConnectors != nil,
		"UnknownSchemas":   o.UnknownSchemas != nil,
		"Unread":           o.Unread != nil,
	} {
		if isSet {
			set = append(set, name)
		}
	}
	if len(set) == 0 {
		return nil
	}
	slices.Sort(set)
	return fmt.Errorf("ingest: connector %s: got Host and the deprecated %s, want only Host: implement them as its methods",
		o.Name, strings.Join(set, ", "))
}

// hasCheckpoints reports whether checkpoints can be stored.
func (o *Options) hasCheckpoints() bool {
	return o.Host != nil || (o.CreateCheckpoint != nil && o.RaiseCheckpoints != nil)
}

// callbackHost implements Host with the callbacks. One that is nil has the effect of BaseHost's method.
// It does not embed BaseHost, because a single pointer becomes an interface without an allocation.
type callbackHost struct{ options *Options }

func (callbackHost) embedsBaseHost() {}

// CreateCheckpoint implements Host.
func (h callbackHost) CreateCheckpoint(ctx context.Context, sources []offsets.Source, starts []int64) ([]int64, error) {
	return h.options.CreateCheckpoint(ctx, sources, starts)
}

// RaiseCheckpoints implements Host.
func (h callbackHost) RaiseCheckpoints(ctx context.Context, next map[offsets.Source]int64) error {
	return h.options.RaiseCheckpoints(ctx, next)
}

// Checkpoint implements Host.
func (h callbackHost) Checkpoint(source offsets.Source) (next int64, ok bool) {
	if h.options.Checkpoint == nil {
		return 0, false
	}
	return h.options.Checkpoint(source)
}

// Decided implements Host.
func (h callbackHost) Decided(source offsets.Source) int64 {
	if h.options.Decided == nil {
		next, _ := h.Checkpoint(source)
		return next
	}
	return h.options.Decided(source)
}

// HasRead implements Host.
func (h callbackHost) HasRead(ctx context.Context, topic string, id offsets.TopicID) (bool, error) {
	if h.options.HasRead == nil {
		_, begun := h.Checkpoint(offsets.Source{Connector: h.options.Name, Topic: id})
		return begun, nil
	}
	return h.options.HasRead(ctx, topic, id)
}

// NoteTopic implements Host.
func (h callbackHost) NoteTopic(ctx context.Context, topic string) error {
	if h.options.NoteTopic == nil {
		return BaseHost{}.NoteTopic(ctx, topic)
	}
	return h.options.NoteTopic(ctx, topic)
}

// Awaited implements Host.
func (h callbackHost) Awaited(source offsets.Source) (from int64, ok bool) {
	if h.options.Awaited == nil {
		return BaseHost{}.Awaited(source)
	}
	return h.options.Awaited(source)
}

// KnowsPredecessors implements Host.
func (h callbackHost) KnowsPredecessors() bool { return false }

// Predecessor implements Host.
func (h callbackHost) Predecessor(offsets.Source) (next int64, found bool) { return 0, false }

// Accounts implements Host.
func (h callbackHost) Accounts() Accounts { return h.options.Accounts }

// Positions implements Host.
func (h callbackHost) Positions() Positions { return h.options.Positions }

// SettingsVersions implements Host.
func (h callbackHost) SettingsVersions() (*SettingsVersions, error) {
	switch {
	case h.options.SettingsVersions != nil:
		return h.options.SettingsVersions()
	case h.options.Decisions != nil:
		return h.options.Decisions()
	}
	return nil, nil
}

// ChangeTable implements Host.
func (h callbackHost) ChangeTable(ctx context.Context, connector string, version uint32, next *schema.Schema) error {
	if h.options.ChangeTable == nil {
		return BaseHost{}.ChangeTable(ctx, connector, version, next)
	}
	return h.options.ChangeTable(ctx, connector, version, next)
}

// TableConnectors implements Host.
func (h callbackHost) TableConnectors(ctx context.Context) (int, error) {
	if h.options.TableConnectors == nil {
		return BaseHost{}.TableConnectors(ctx)
	}
	return h.options.TableConnectors(ctx)
}

// BeginTruncation implements Host.
func (h callbackHost) BeginTruncation(ctx context.Context, source offsets.Source, offset int64) (below uint64, err error) {
	if h.options.BeginTruncation == nil {
		return BaseHost{}.BeginTruncation(ctx, source, offset)
	}
	return h.options.BeginTruncation(ctx, source, offset)
}

// Mirrors implements Host.
func (h callbackHost) Mirrors() Mirrors { return h.options.Mirrors }

// Undecodable implements Host.
func (callbackHost) Undecodable(context.Context, offsets.Source, offsets.Range, func(int64)) error {
	return nil
}

// UnknownSchemas implements Host.
func (h callbackHost) UnknownSchemas(ctx context.Context, source offsets.Source, in offsets.Range, visit func(offset int64)) error {
	if h.options.UnknownSchemas == nil {
		return BaseHost{}.UnknownSchemas(ctx, source, in, visit)
	}
	return h.options.UnknownSchemas(ctx, source, in, visit)
}

// Overflows implements Host.
func (h callbackHost) Overflows(ctx context.Context, source offsets.Source, in offsets.Range, visit func(offset int64)) error {
	if h.options.Overflows == nil {
		return BaseHost{}.Overflows(ctx, source, in, visit)
	}
	return h.options.Overflows(ctx, source, in, visit)
}

// DeadLetters implements Host.
func (h callbackHost) DeadLetters(ctx context.Context, source offsets.Source, in offsets.Range, visit func(offset int64)) error {
	if h.options.DeadLetters == nil {
		return BaseHost{}.DeadLetters(ctx, source, in, visit)
	}
	return h.options.DeadLetters(ctx, source, in, visit)
}

// EarlierRuns implements Host.
func (h callbackHost) EarlierRuns(source offsets.Source) int64 {
	if h.options.EarlierRuns == nil {
		return BaseHost{}.EarlierRuns(source)
	}
	return h.options.EarlierRuns(source)
}

// HoldExpiry implements Host.
func (h callbackHost) HoldExpiry(ctx context.Context, since int64) error {
	if h.options.HoldExpiry == nil {
		return BaseHost{}.HoldExpiry(ctx, since)
	}
	return h.options.HoldExpiry(ctx, since)
}

// Members implements Host.
func (h callbackHost) Members() []string {
	if h.options.CurrentMembers == nil {
		return h.options.Members
	}
	return h.options.CurrentMembers()
}

// Reaches implements Host.
func (h callbackHost) Reaches(node string) bool {
	if h.options.Reaches == nil {
		return BaseHost{}.Reaches(node)
	}
	return h.options.Reaches(node)
}

// Idle implements Host.
func (h callbackHost) Idle() bool {
	if h.options.Idle == nil {
		return BaseHost{}.Idle()
	}
	return h.options.Idle()
}

// CountsIdle implements Host.
func (h callbackHost) CountsIdle() bool {
	if h.options.CountsIdle == nil {
		return BaseHost{}.CountsIdle()
	}
	return h.options.CountsIdle()
}

// WatchesTopics implements Host.
func (h callbackHost) WatchesTopics() bool { return h.options.Unread != nil }

// Unread implements Host.
func (h callbackHost) Unread(topic string) string {
	if h.options.Unread == nil {
		return BaseHost{}.Unread(topic)
	}
	return h.options.Unread(topic)
}

// Acquire implements Host.
func (h callbackHost) Acquire(ctx context.Context, bytes int64) error {
	if h.options.Acquire == nil {
		return BaseHost{}.Acquire(ctx, bytes)
	}
	return h.options.Acquire(ctx, bytes)
}

// Release implements Host.
func (h callbackHost) Release(bytes int64) {
	if h.options.Release != nil {
		h.options.Release(bytes)
	}
}

// DiskFull implements Host.
func (h callbackHost) DiskFull() string {
	if h.options.DiskFull == nil {
		return BaseHost{}.DiskFull()
	}
	return h.options.DiskFull()
}

// Checkpointing implements Host.
func (h callbackHost) Checkpointing(context.Context, *Connector) {}

// Attempted implements Host.
func (h callbackHost) Attempted(work, subject string, err error) {
	if h.options.Attempted != nil {
		h.options.Attempted(work, subject, err)
	}
}

// BrokerFailed implements Host.
func (h callbackHost) BrokerFailed(address string) {
	if h.options.BrokerFailed != nil {
		h.options.BrokerFailed(address)
	}
}

// Freshness implements Host.
func (h callbackHost) Freshness(seconds float64, rows int) {
	if h.options.Freshness != nil {
		h.options.Freshness(seconds, rows)
	}
}
