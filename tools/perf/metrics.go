package perf

// Reading the nodes' metrics.

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
)

// eachMetric visits each line of each node's metrics.
func (c *cluster) eachMetric(ctx context.Context, visit func(line string)) error {
	for _, m := range c.nodes {
		response, err := c.client(m).Do(ctx, http.MethodGet, "/metrics", nil, nil)
		if err != nil {
			return fmt.Errorf("perf: metrics of %s: %w", m.ID, err)
		}
		lines := bufio.NewScanner(response.Body)
		for lines.Scan() {
			visit(lines.Text())
		}
		_ = response.Body.Close() // the body was only read
		if lines.Err() != nil {
			return fmt.Errorf("perf: metrics of %s: %w", m.ID, lines.Err())
		}
	}
	return nil
}

// compactions counts the compactions that the nodes have finished since they started.
func (c *cluster) compactions(ctx context.Context) (sum float64, err error) {
	err = c.eachMetric(ctx, func(line string) {
		var count float64
		if _, err := fmt.Sscanf(line, "nyala_compaction_seconds_count %g", &count); err == nil {
			sum += count
		}
	})
	return sum, err
}
