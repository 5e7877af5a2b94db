package connectors

// Makes the catalog forget the topics that were deleted long ago.

import (
	"context"
	"time"

	"nyala/internal/wait"
)

const forgetEvery = time.Minute

// forgetTopics loops until ctx is done, and works on the catalog's leader.
func (s *Set) forgetTopics(ctx context.Context) {
	for wait.Sleep(ctx, forgetEvery) {
		if !s.System.Leads() {
			continue
		}
		for _, command := range s.Catalog.TopicsToForget(s.Clocks.Times().Timestamp) {
			brief, cancel := context.WithTimeout(ctx, s.System.Timeout())
			_, err := s.System.Propose(brief, command)
			cancel()
			if err != nil { // the next round tries again, and the status reports a catalog without a quorum
				s.Logger.Debug("deleted topics not forgotten", "connector", command.Connector, "error", err)
			}
		}
	}
}
