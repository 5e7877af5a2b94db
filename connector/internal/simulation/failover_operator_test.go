package simulation

// The operator during failovers, who does what the status, a rejected seek and the manual say.

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/position"
	"nyala/connector/internal/clustertest"
	"nyala/connector/web"
)

// commandLimit bounds a command of the operator. A seek itself waits five seconds for a pause.
const commandLimit = 8 * time.Second

// errInFlight means that a move would store some records twice.
var errInFlight = errors.New("records are in flight")

// tendClicks lets the operator look at any node once, during the faults.
func (s *simulation) tendClicks() {
	if id := s.anyNode(); s.Nodes[id] != nil {
		_ = s.tendClicksOn(id, readLimit, time.Time{}) // there may be no quorum
	}
}

// endIncident heals the faults, unless the connectors have recovered from an incident in spite of them.
func (s *simulation) endIncident() {
	if s.failovers == nil || !s.failovers.open {
		return
	}
	s.healAll()
	s.awaitClicks()
}

// awaitClicks lets the operator work until both connectors have caught up. There must be no faults.
func (s *simulation) awaitClicks() {
	healed := time.Now()
	s.await(healed.Add(endLimit), func() error {
		s.restartStopped()
		if _, exists := s.Nodes["n1"].Catalog.Snapshot().Connector(clickTables[0]); !exists && time.Since(healed) > time.Minute {
			s.finishSettings() // a cluster whose files have always differed has no tables
		}
		err := s.tendClicksOn("n1", 20*time.Second, healed)
		if err != nil {
			time.Sleep(time.Second)
		}
		return err
	})
}

// tendClicksOn checks both tables and the status on a node, and follows its advice. It returns nil if
// both connectors have caught up, which ends an incident. healed is zero during faults.
func (s *simulation) tendClicksOn(id string, limit time.Duration, healed time.Time) error {
	f := s.failovers
	asked, status := time.Now(), s.Nodes[id].Cluster.Status(context.Background())
	var errs []error
	for _, name := range clickTables {
		i := slices.IndexFunc(status.Connectors, func(k api.Connector) bool { return k.Name == name })
		if i < 0 {
			return fmt.Errorf("the status lacks connector %s", name)
		}
		missing, err := s.readClicks(id, name, limit)
		if err == nil {
			s.checkWithheld(&status, status.Connectors[i], asked, healed, missing)
		}
		if len(missing) > 0 {
			err = fmt.Errorf("%s lacks %v", name, missing)
		}
		errs = append(errs, err, s.continueClicks(id, status.Connectors[i]), s.compareClickCheckpoints(id, name))
	}
	err := errors.Join(errs...)
	if errors.Is(err, errInFlight) {
		s.finishInOriginal()
	} else if err == nil && f.open {
		s.note("the incident is over")
		f.open, f.moving, f.planned, f.divergences = false, false, false, nil
	}
	return err
}

// continueClicks runs the seek that a connector's status prints, if any, and resumes the connector.
func (s *simulation) continueClicks(id string, k api.Connector) error {
	f := s.failovers
	var req api.SeekRequest
	advised := f.planned && k.State == api.ConnectorPaused
	if advised {
		req.To = api.SeekMirror
	}
	for _, p := range k.Problems {
		if printed, ok := advisedSeek(k.Name, p.Text+" "+p.Remedy); ok {
			req, advised = printed, true
		}
	}
	if advised {
		if err := s.seekClicks(id, k.Name, req); err != nil {
			return err
		}
	}
	return s.setClicks(id, k.Name, catalog.Running)
}

// seekClicks does what `nyala connector seek` does. If the mirror lags, it takes the estimate.
func (s *simulation) seekClicks(id, name string, req api.SeekRequest) error {
	f := s.failovers
	plan, err := s.requestSeek(id, name, req, true)
	if rejected, ok := errors.AsType[*web.Error](err); ok && rejected.Code == "mirror_not_found" {
		estimate, ok := advisedSeek(name, err.Error())
		if !ok {
			return err
		}
		req = estimate
		plan, err = s.requestSeek(id, name, req, true)
	}
	if err != nil || !plan.Recovers { // the status was out of date
		return err
	}
	mayEstimate := slices.Contains(s.Events(), "recovered") // a recovery forgets the leader epochs
	for _, to := range req.Partitions {
		if !f.moving && (req.Force && !mayEstimate || to.To != f.divergences[to.Partition]) {
			s.T.Fatalf("the status of %s advises %s, but the logs diverge at %v", name, clustertest.JSON(req), f.divergences)
		}
	}
	if req.To == api.SeekMirror && !f.moving {
		s.T.Fatalf("the status of %s advises %s without a move", name, clustertest.JSON(plan))
	}
	if err := s.setClicks(id, name, catalog.Paused); err != nil {
		return err
	}
	if req.Force { // it also accepts records in flight, which only a pause shows
		if plan, err = s.requestSeek(id, name, req, true); err != nil {
			return err
		}
		req.IfVersion = plan.Version
	}
	if _, err = s.requestSeek(id, name, req, false); err != nil {
		return err
	}
	if !f.moving {
		s.Happened("seek to a divergence")
	} else if req.Force {
		s.Happened("seek to an estimate")
	}
	return nil
}

// requestSeek returns errInFlight if a move is rejected for that reason, or warns of it.
func (s *simulation) requestSeek(id, name string, req api.SeekRequest, dry bool) (api.SeekPlan, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandLimit)
	defer cancel()
	req.DryRun = dry
	plan, err := clustertest.Seeker(s.Nodes[id]).Seek(ctx, name, req)
	s.note("seek of %s on %s: %s: %s, %v", name, id, clustertest.JSON(req), clustertest.JSON(plan), err)
	rejected, _ := errors.AsType[*web.Error](err)
	pausing := rejected != nil && rejected.Code == "connector_pausing"
	if req.To == api.SeekMirror && (pausing || strings.Contains(clustertest.JSON(plan.Warnings), "stored twice")) {
		return plan, errInFlight
	}
	return plan, err
}

func (s *simulation) setClicks(id, name string, desired catalog.Desired) error {
	if s.Nodes[id] == nil {
		return fmt.Errorf("%s is down", id)
	}
	ctx, cancel := context.WithTimeout(context.Background(), readLimit)
	defer cancel()
	return clustertest.Seeker(s.Nodes[id]).SetDesired(ctx, name, desired)
}

// finishInOriginal lets the connectors finish their records in flight in the site that they have left.
// That keeps a move exact, whereas --force would count some of them twice.
func (s *simulation) finishInOriginal() {
	f := s.failovers
	s.Happened("finished in the original")
	s.healAll()
	s.pointAt(f.standby)
	for _, name := range clickTables {
		s.await(time.Now().Add(endLimit), func() error {
			s.restartStopped()
			return s.setClicks("n1", name, catalog.Running)
		})
		s.await(time.Now().Add(endLimit), func() error {
			s.restartStopped()
			if err := s.setClicks("n1", name, catalog.Paused); err != nil {
				return err
			}
			c := s.Nodes["n1"].Catalog
			k, _ := c.Snapshot().Connector(name)
			if unfinished := k.Unfinished(position.TopicsRead(k, c), c.Checkpoint); k.Coming != nil || unfinished != nil {
				return fmt.Errorf("%s has yet to finish %v", name, unfinished)
			}
			return nil
		})
	}
	s.pointAt(f.active)
}

var printedFlag = regexp.MustCompile(`--to ([^ ]+)|--force`)

// advisedSeek converts the last seek command for a connector in a text to a request. The
// operator cannot use package remedytest, because it checks the request, and a fault may fail any step.
func advisedSeek(connector, text string) (req api.SeekRequest, found bool) {
	i := strings.LastIndex(text, "nyala connector seek "+connector+" ")
	if i < 0 {
		return req, false
	}
	for _, flag := range printedFlag.FindAllStringSubmatch(text[i:], -1) {
		parts := strings.Split(flag[1], ":")
		switch {
		case flag[1] == "":
			req.Force = true
		case len(parts) == 3:
			partition, _ := strconv.Atoi(parts[1])
			req.Partitions = append(req.Partitions, api.SeekTarget{Topic: parts[0], Partition: int32(partition), To: parts[2]})
		default:
			req.To = flag[1]
		}
	}
	return req, true
}
