package symptoms_test

import (
	"strings"
	"testing"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

func TestCommandsSummarizeDeadLetters(t *testing.T) {
	narrow := definition("{name: n, type: int8}", "", "")
	clustertest.OnOneNode(t, narrow, func(t *testing.T, c clustertest.OneNode) {
		want := func(command string, parts ...string) {
			t.Helper()
			got := remedytest.Nyala(c.Cluster, strings.Fields(command)...).String()
			for _, part := range parts {
				if !strings.Contains(got, part) {
					t.Errorf("%s: got %s, want %q", command, got, part)
				}
			}
		}
		c.Send(0, each(40, `{"id":%d,"n":300}`)...)
		c.AwaitDecided("n1", 40)
		want("dead-letters list --connector app", "offset 39")
		want("dead-letters list --connector other", "no dead letters")

		c.Apply(clustertest.Adding(strings.Replace(narrow, "int8", "int32", 1)))
		want("dead-letters replay --connector app")
		want("verify events", "records  40,", "= 40 stored\n", "40 dead letters (40 replayed)")
		want("dead-letters delete --connector app --dry-run", "and 30 more")
	})
}
