package connect

// A connector's offsets, which are its checkpoints.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

const offsetsExample = `{"offsets": [{"partition": {"kafka_topic": "orders", "kafka_partition": 0}, "offset": {"kafka_offset": 5}}]}`

// ServeOffsets lists the next offset to read in each partition.
func (s *Server) ServeOffsets(w http.ResponseWriter, r *http.Request, k *Connector) error {
	list, unnamed := []object{}, false
	for _, part := range k.parts {
		checkpoints, err := s.Seeker.Checkpoints(r.Context(), part.Name)
		if err != nil {
			return err
		}
		for _, p := range checkpoints.Partitions {
			unnamed = unnamed || p.Topic == ""
			if p.Topic != "" {
				list = append(list, object{
					"partition": object{"kafka_topic": p.Topic, "kafka_partition": p.Partition}, "offset": object{"kafka_offset": p.Offset},
				})
			}
		}
	}
	if unnamed && len(list) == 0 { // an empty list would claim that nothing was read
		return web.Errorf(http.StatusServiceUnavailable, "kafka_unavailable",
			"Kafka does not respond, or has none of the topics that the connector has read: nyala offsets lists them by id")
	}
	return web.WriteJSON(w, object{"offsets": list})
}

// ServeAlterOffsets moves some partitions. A null offset resets one to start_from.
func (s *Server) ServeAlterOffsets(w http.ResponseWriter, r *http.Request, k *Connector) error {
	var body struct {
		Offsets []struct {
			Partition struct {
				Topic  string      `json:"kafka_topic"`
				Number json.Number `json:"kafka_partition"`
			}
			Offset json.RawMessage // a missing or misspelled key must not be a reset
		}
	}
	if err := decode(w, r, &body, offsetsExample); err != nil {
		return err
	}
	malformed, requests := web.BadRequest("want a body such as %s", offsetsExample), make([]api.SeekRequest, len(k.parts))
	if len(body.Offsets) == 0 {
		return malformed
	}
	for _, o := range body.Offsets {
		var offset struct {
			Next json.Number `json:"kafka_offset"`
		}
		number, err := strconv.ParseInt(o.Partition.Number.String(), 10, 32)
		to := api.SeekStartFrom
		if err == nil && string(o.Offset) != "null" {
			if err = json.Unmarshal(o.Offset, &offset); err == nil {
				_, err = offset.Next.Int64()
			}
			to = offset.Next.String()
		}
		if err != nil {
			return malformed
		}
		table := configs.TableOfTopic(o.Partition.Topic)
		i := max(0, slices.IndexFunc(k.parts, func(part configs.Connector) bool { return part.Table == table }))
		requests[i].Partitions = append(requests[i].Partitions, api.SeekTarget{Topic: o.Partition.Topic, Partition: int32(number), To: to})
	}
	return s.seek(w, r, k, requests)
}

// ServeResetOffsets moves all partitions to start_from.
func (s *Server) ServeResetOffsets(w http.ResponseWriter, r *http.Request, k *Connector) error {
	return s.seek(w, r, k, slices.Repeat([]api.SeekRequest{{To: api.SeekStartFrom}}, len(k.parts)))
}

// seek takes a request for each part, which may be empty. It checks all of them before it applies one.
func (s *Server) seek(w http.ResponseWriter, r *http.Request, k *Connector, requests []api.SeekRequest) error {
	var sum api.SeekPlan
	for _, dryRun := range []bool{true, false} {
		sum = api.SeekPlan{}
		for i, req := range requests {
			if known, ok := k.view.Connector(k.parts[i].Name); !ok || known.Desired != catalog.Stopped {
				return web.BadRequest("offsets can be changed only in the state STOPPED: send PUT %s/connectors/%s/stop", Path, k.name)
			}
			req.DryRun = dryRun
			if req.To == "" && req.Partitions == nil {
				continue
			}
			plan, err := s.Seeker.Seek(r.Context(), k.parts[i].Name, req)
			if err != nil {
				return err
			}
			sum.Reread, sum.Skipped = sum.Reread+plan.Reread, sum.Skipped+plan.Skipped
			sum.Warnings = append(sum.Warnings, plan.Warnings...)
		}
	}
	done := fmt.Sprintf("the offsets were changed: %d will be read again, and %d skipped", sum.Reread, sum.Skipped)
	return web.WriteJSON(w, object{"message": strings.Join(append([]string{done}, sum.Warnings...), "; ")})
}
