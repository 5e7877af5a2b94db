package job_test

import (
	"strings"
	"testing"
)

func TestUpsertWarnsThatItOverwritesASum(t *testing.T) {
	withSums(t, func(c *sums) {
		for _, write := range []struct {
			query, row string
			warns      bool
			total      int
		}{
			{"dry_run=true", addOne, true, 3},
			{"op=merge&dry_run=true", `{"id":1}`, false, 3},
			{"op=update", `{"id":1}`, false, 3},
			{"op=upsert", `{"id":1,"n":7}`, false, 7},
			{"op=upsert", `{"id":1}`, true, 0},
			{"source=service&sequence=1", `{"id":1,"n":null}`, true, 0},
		} {
			got := c.PostUntilAnswered("n1", write.query, write.row)
			if strings.Contains(got.Warning, "overwrites n (merge: sum)") != write.warns || got.Rows != 1 {
				c.T.Errorf("%s with %s: got %+v, want a warning: %t", write.query, write.row, got, write.warns)
			}
			c.wantTotal(write.total)
		}
	}, "nullable: true", "default: 0")
}
