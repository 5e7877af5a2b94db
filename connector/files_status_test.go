package connector

// metric sums a node's metric over its labels. For a histogram it returns the count.
func (c *cluster) metric(node, name string) (sum float64) {
	c.t.Helper()
	families, err := c.nodes[node].metrics.Registry.Gather()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == name {
				sum += m.Gauge.GetValue() + m.Counter.GetValue() + float64(m.Histogram.GetSampleCount())
			}
		}
	}
	return sum
}
