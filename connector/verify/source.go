package verify

// Changes at the source. A table that has not followed one equals its topic, but not its source.

import (
	"slices"

	"nyala/connector/api"
	"nyala/internal/mirror"
)

// listSourceChanges counts each change that nobody has acknowledged as a difference.
func (r *Run) listSourceChanges(difference func(*api.Difference) error) error {
	for _, k := range r.o.Connectors {
		for _, c := range slices.DeleteFunc(k.Host.Mirrors().History().Open(), mirror.Change.Suspected) {
			r.result.Differences++
			r.result.Kinds[api.UnfollowedChange]++
			if r.result.Differences > int64(r.o.Limit) {
				continue
			}
			d := api.Difference{Kind: api.UnfollowedChange, Connector: k.Name, Topic: c.At.Topic, Partition: &c.At.Partition,
				Offset: &c.At.Offset}
			if err := difference(&d); err != nil {
				return err
			}
		}
	}
	return nil
}
