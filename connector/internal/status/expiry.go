package status

// Overdue expiry: why expired rows may still be visible.

import (
	"fmt"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// How long expiry may be overdue before the status says so.
const (
	expiryHeldNoted = 5 * time.Second // if it waits for something
	expiryLateNoted = time.Minute     // if it does not
	expiryLimit     = time.Hour       // before the cluster is unhealthy
)

// mergeExpiry reports the tables whose last complete pass is too old, whatever the cause.
func (s *clusterStatus) mergeExpiry() {
	for i := range s.Tables {
		t, _ := s.view.Table(s.Tables[i].Name)
		overdue := t.ExpiryOverdue(s.times).Truncate(time.Second)
		s.Tables[i].ExpiryOverdueSeconds = int64(overdue.Seconds())
		if overdue < expiryHeldNoted {
			continue
		}
		f := finding{cause: cause{causeExpiry, t.Name}, of: ofTable(t.Name), because: anyOf(causeNoQuorum)}
		if overdue <= expiryLimit {
			f.severity = api.SeverityOK
		}
		switch why, remedy := s.whyExpiryIsHeld(t); {
		case why != "":
			f.text, f.remedy = fmt.Sprintf("table %s: expiry is held, and %s overdue, because %s", t.Name, overdue, why), remedy
		case overdue < expiryLateNoted:
			continue
		default:
			f.text = fmt.Sprintf("table %s: expiry is %s overdue, because its pass is slow or fails, or a clock is behind", t.Name, overdue)
			f.remedy = "see nyala job list, and synchronize the nodes' clocks: expiry follows the slowest"
		}
		s.report(f)
	}
}

// whyExpiryIsHeld returns what a table's expiry waits for, or "".
func (s *clusterStatus) whyExpiryIsHeld(t *catalog.Table) (why, remedy string) {
	switch connectors := s.view.HoldingExpiry(t, s.times, expiryHeldNoted); {
	case !s.wanted.Expires(t):
		return "the definition does not have it", "add the table again, or drop it"
	case s.view.Rebuilding(t.Name):
		return "the table is being rebuilt", "wait, or run nyala table cancel-rebuild " + t.Name
	case t.Expire.Time(s.times) != s.times.Now:
		return "the clocks jumped, or the cluster was down", "if the clocks are right, run nyala clock confirm"
	case connectors != nil:
		return "connector " + strings.Join(connectors, ", ") + " may have unread records that refresh its rows",
			"resume or repair it, and let it catch up, or seek it to latest"
	}
	return "", ""
}

// describeExpiry returns nil if the table's rows do not expire.
func describeExpiry(t *catalog.Table) *api.Expiry {
	if !t.Expire.IsSet() {
		return nil
	}
	out := &api.Expiry{Column: t.ExpiryColumn().Name, After: t.Expire.After.String(), Text: t.ExpiryText()}
	if asOf := t.ExpiryPass.AsOf; asOf != 0 {
		out.DeletedAsOf = time.UnixMicro(int64(asOf)).UTC().Format(time.RFC3339)
	}
	return out
}
