package simulation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/offsets"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

// erasures is the model of a table whose people are deleted and purged during faults. A request runs
// in the background, so that the faults of later steps hit it, and is repeated until it is complete.
// The table's range is in the past, so its tablet sleeps in between.
type erasures struct {
	rng     *rand.Rand
	rows    map[int]int // the person of each id
	ends    []int64     // by person: the offset after their records
	next    int         // the even people below it are erased
	running chan error  // nil if there is no request
	began   time.Time   // the request
	cancel  context.CancelFunc
}

const peopleTable = "people" // also its connector and topic

var eraseEvents = []string{"delete", "purge", "interrupted purge"}

func emailOf(person int) string { return fmt.Sprintf("user%02d@erased.io", person) }

// prepareErasures adds the table to the seeds with small log segments, which are quick to search.
func (s *simulation) prepareErasures() {
	rng := rand.New(rand.NewPCG(s.Seed, 3404))
	if s.Segment == 0 {
		return
	}
	text := strings.NewReplacer(seekTable, peopleTable, "columns: [{", "columns: [{name: email, type: string}, {").Replace(seekConfig)
	more, err := configs.Parse("people.yaml", []byte(text), nil, nil)
	s.Must(errors.Join(err, s.Broker.CreateTopic(peopleTable, 1, nil)))
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	s.erasures = &erasures{rng: rng, rows: map[int]int{}}
}

// useErasures adds a person, who takes over some rows of the others, and tends the request.
func (s *simulation) useErasures() {
	e := s.erasures
	if e == nil {
		return
	}
	person := len(e.ends)
	records := []*kgo.Record{{Topic: peopleTable, Value: []byte("broken " + emailOf(person))}}
	for range 5 {
		id := e.rng.IntN(20)
		e.rows[id] = person
		value := fmt.Appendf(nil, `{%s,"email":%q}`, clustertest.OrderKey(3, id), emailOf(person))
		records = append(records, &kgo.Record{Topic: peopleTable, Value: value})
	}
	s.Must(s.producer().ProduceSync(context.Background(), records...).FirstErr())
	e.ends = append(e.ends, records[len(records)-1].Offset+1)
	if len(e.running) > 0 && s.finishErasure() != nil && e.purges() {
		s.Happened("interrupted purge")
	}
	if id := s.IDs()[e.rng.IntN(len(s.IDs()))]; e.running == nil && e.next <= person && s.hasDecided(id, e.next) {
		s.beginErasure(id)
	}
}

func (s *simulation) hasDecided(id string, person int) bool {
	if s.Nodes[id] == nil {
		return false
	}
	next, _ := s.Nodes[id].Catalog.Checkpoint(offsets.Source{Connector: peopleTable, Topic: s.Broker.TopicInfo(peopleTable).TopicID})
	return next >= s.erasures.ends[person]
}

func (e *erasures) purges() bool { return e.next%4 == 2 }

func (s *simulation) beginErasure(id string) {
	e, client, done := s.erasures, s.AsAdmin(id, false), make(chan error, 1)
	q := api.DeleteRequest{Where: []string{"email = '" + emailOf(e.next) + "'"}, Purge: e.purges()}
	if q.Purge { // for the dead letter that cannot be decoded
		q.Contains = []string{emailOf(e.next)}
	}
	ctx, cancel := context.WithTimeout(s.T.Context(), 3*time.Minute)
	e.running, e.began, e.cancel = done, time.Now(), cancel
	s.note("delete on %s: %+v", id, q)
	go func() {
		d, err := clustertest.RequestDelete(ctx, client, peopleTable, q)
		if !d.Complete {
			err = fmt.Errorf("%+v: %v", d, err)
		}
		done <- err
	}()
}

// finishErasure waits for the request. After a complete purge, no disk may have the address.
func (s *simulation) finishErasure() error {
	e := s.erasures
	err := <-e.running
	e.cancel()
	s.note("delete of %s: %v", emailOf(e.next), err)
	e.running = nil
	if err != nil {
		return err
	}
	for _, id := range s.IDs() {
		if !e.purges() {
			break
		}
		found, err := exported.Holding(s.Disks[id].Mem, "/", emailOf(e.next))
		if !errors.Is(err, vfs.ErrCrashed) { // a trap may have cut the power since
			s.Must(err)
		}
		if found != nil {
			s.T.Fatalf("%s still has the purged %s in %q", id, emailOf(e.next), found)
		}
		s.compared["purged disks"]++
	}
	if e.purges() {
		s.checkColdPurge(emailOf(e.next), e.began)
	}
	maps.DeleteFunc(e.rows, func(_, person int) bool { return person == e.next })
	s.Happened(eraseEvents[e.next/2%2])
	e.next += 2
	return nil
}

// checkErasures completes the last request and the first purge, and compares the table with the model.
func (s *simulation) checkErasures() {
	e := s.erasures
	if e == nil || len(e.ends) == 0 { // a quorum can be lost in the first step, before anyone is added
		return
	}
	s.AwaitThat("all people are read", func() bool { return s.hasDecided("n1", len(e.ends)-1) })
	for tries := 0; e.next < len(e.ends); tries++ {
		if e.running == nil {
			s.beginErasure("n1")
		}
		if err := s.finishErasure(); err == nil && e.next > 2 {
			break
		} else if err != nil && tries >= 4 {
			s.T.Fatalf("the delete is not complete: %v", err)
		} else if err != nil && strings.Contains(err.Error(), "its range was dropped") {
			s.repeatSnapshots()   // the callers have read the moments
			time.Sleep(time.Hour) // the table's history, as docs/reference/purge.md says
			s.snapshots = nil     // their history has passed too
			s.moments.forget()
		} else if err != nil {
			s.deleteUnknownObjects()
		}
	}
	var want []string
	for _, id := range slices.Sorted(maps.Keys(e.rows)) {
		want = append(want, emailOf(e.rows[id]))
	}
	if got, err := s.Table("n1", peopleTable, "email"); err != nil || !slices.Equal(got, want) {
		s.T.Fatalf("%s: got %q, %v, want %q", peopleTable, got, err, want)
	}
}
