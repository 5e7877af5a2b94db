package tutorial

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// event is a record of the application's topic.
type event struct {
	User   int       `json:"user_id"`
	Time   time.Time `json:"event_time"`
	ID     string    `json:"event_id"`
	Action string    `json:"action"`
	Amount money     `json:"amount,omitempty"`

	Properties map[string]string `json:"properties"`
}

// money is a number of cents. Its text has two decimals.
type money int

func (m money) String() string { return fmt.Sprintf("%d.%02d", m/100, m%100) }

func (m money) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

func (m *money) UnmarshalText(text []byte) error {
	cents, err := strconv.Atoi(strings.Replace(string(text), ".", "", 1))
	*m = money(cents)
	return err
}

var funnelSteps = [...]string{"view", "cart", "buy"}

func byTime(a, b event) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.ID, b.ID)) }

// retained returns the distinct events since a time, oldest first.
func retained(topic []event, since time.Time) []event {
	kept := slices.DeleteFunc(slices.Clone(topic), func(e event) bool { return e.Time.Before(since) })
	slices.SortFunc(kept, byTime)
	return slices.CompactFunc(kept, func(a, b event) bool { return a.ID == b.ID })
}

// profilesCSV counts every record, including late and repeated ones.
func profilesCSV(topic []event) string {
	users := map[int][]event{}
	for _, e := range topic {
		users[e.User] = append(users[e.User], e)
	}
	csv := []byte("user_id,events,spent,first_seen,last_seen\n")
	for _, user := range slices.Sorted(maps.Keys(users)) {
		events := users[user]
		var spent money
		for _, e := range events {
			spent += e.Amount
		}
		first, last := slices.MinFunc(events, byTime).Time, slices.MaxFunc(events, byTime).Time
		csv = fmt.Appendf(csv, "%d,%d,%s,%s,%s\n", user, len(events), spent, first.Format(time.RFC3339), last.Format(time.RFC3339))
	}
	return string(csv)
}

// hourlyCSV counts every record too.
func hourlyCSV(topic []event) string {
	events, revenue := map[string]int{}, map[string]money{}
	for _, e := range topic {
		key := e.Time.UTC().Truncate(time.Hour).Format(time.RFC3339) + "," + e.Action
		events[key]++
		revenue[key] += e.Amount
	}
	csv := []byte("hour,action,events,revenue\n")
	for _, key := range slices.Sorted(maps.Keys(events)) {
		csv = fmt.Appendf(csv, "%s,%d,%s\n", key, events[key], revenue[key])
	}
	return string(csv)
}

// panelsCSV is the result of the dashboard's two queries. The first counts repeated records too.
func panelsCSV(topic, kept []event, since time.Time) string {
	revenue := map[string]money{}
	for _, e := range topic {
		if hour := e.Time.UTC().Truncate(time.Hour); e.Action == "buy" && !hour.Before(since) {
			revenue[hour.Format("2006-01-02 15:04:05-07")] += e.Amount
		}
	}
	csv := "time,revenue\n"
	for _, hour := range slices.Sorted(maps.Keys(revenue)) {
		csv += fmt.Sprintf("%s,%s\n", hour, revenue[hour])
	}
	users := map[string]map[int]bool{"free": {}, "pro": {}}
	for _, e := range kept {
		users[e.Properties["plan"]][e.User] = true
	}
	return csv + fmt.Sprintf("plan,users\nfree,%d\npro,%d\n", len(users["free"]), len(users["pro"]))
}

// foldersCSV lists the events before a time, each with its hourly folder and that folder's size.
func foldersCSV(kept []event, end time.Time) string {
	folder := func(e event) string { return e.Time.UTC().Format("2006-01-02,15") }
	rows := map[string]int{}
	for _, e := range kept {
		rows[folder(e)]++
	}
	csv := []byte("dt,hr,rows,event_id,user_id,action,plan\n")
	for _, e := range kept {
		if e.Time.Before(end) {
			csv = fmt.Appendf(csv, "%s,%d,%s,%d,%s,%s\n", folder(e), rows[folder(e)], e.ID, e.User, e.Action, e.Properties["plan"])
		}
	}
	return string(csv)
}

func newestIDs(kept []event, user, limit int) (ids []string) {
	for _, e := range slices.Backward(kept) {
		if e.User == user && len(ids) < limit {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

func funnelCSV(kept []event) string {
	days := map[string][]event{}
	for _, e := range kept {
		date := e.Time.Format(time.DateOnly)
		days[date] = append(days[date], e)
	}
	csv := "day,viewed,carted,bought\n"
	for _, date := range slices.Sorted(maps.Keys(days)) {
		users := funnel(days[date])
		csv += fmt.Sprintf("%s,%d,%d,%d\n", date, users[0], users[1], users[2])
	}
	return csv
}

// funnel counts the users who reach each step. The events are in order of time.
func funnel(events []event) (users [len(funnelSteps)]int) {
	next, reachedAt := map[int]int{}, map[int]time.Time{}
	for _, e := range events {
		step := slices.Index(funnelSteps[:], e.Action)
		if step == next[e.User] && e.Time.After(reachedAt[e.User]) {
			users[step]++
			next[e.User], reachedAt[e.User] = step+1, e.Time
		}
	}
	return users
}
