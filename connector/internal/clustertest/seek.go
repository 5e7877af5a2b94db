package clustertest

// Pauses and seeks.

import (
	"fmt"
	"net/http"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// SetDesired sets the desired state of connector app. Unless that is running, it waits for the cut,
// and returns the number of offsets below it.
func (c *Cluster) SetDesired(d catalog.Desired) (below int) {
	c.T.Helper()
	if _, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.SetDesired{Connector: "app", Desired: d}); err != nil {
		c.T.Fatal(err)
	}
	for range 600 {
		if at, complete := c.Nodes["n1"].Catalog.Cut("app"); complete || d == catalog.Running {
			for _, p := range at {
				below += int(p.Next)
			}
			return below
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("no cut: %+v", c.Nodes["n1"].Cluster.Status(c.T.Context()).Connectors)
	return 0
}

// TrySeek requests a seek of connector app.
func (c *Cluster) TrySeek(req api.SeekRequest) (plan api.SeekPlan, err error) {
	err = c.CallNode("n1", http.MethodPost, "/api/v1/connectors/app/seek", req, &plan)
	return plan, err
}

// Seek pauses connector app and moves it.
func (c *Cluster) Seek(req api.SeekRequest) api.SeekPlan {
	c.T.Helper()
	c.SetDesired(catalog.Paused)
	plan, err := c.TrySeek(req)
	if err != nil || !plan.Applied {
		c.T.Fatalf("seek: got %+v, %v", plan, err)
	}
	return plan
}

// ToOffset returns a request that moves one partition of topic app.
func ToOffset(partition int32, offset any) api.SeekRequest {
	return api.SeekRequest{Partitions: []api.SeekTarget{{Topic: "app", Partition: partition, To: fmt.Sprint(offset)}}}
}

// ResumeTo resumes connector app, and waits for a checkpoint of partition 0.
func (c *Cluster) ResumeTo(next int64) {
	c.T.Helper()
	c.SetDesired(catalog.Running)
	c.AwaitRead("n1", 0, next)
}
