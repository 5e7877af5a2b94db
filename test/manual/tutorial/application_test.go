package tutorial

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

const (
	day         = 24 * time.Hour
	pageRecords = 5 * 1060 // what the page produces
	startNode   = "nyala run --config nyala.yaml --node n1\n"
	startBroker = "nyala demo broker\n"
	runPanels   = "psql postgresql://shop@" + gatewayAddress + "/nyala --csv --file panels.sql"
	exportNow   = "curl -fsS -o /dev/null -X POST 127.0.0.1:7481/api/v1/exports" // late rows would wait for hours

	// foldersSQL lists the events in the folders before an hour.
	foldersSQL = `select dt, hr, marker.rows, event_id, user_id, action, plan
from read_parquet('lake/events/*/*/*.parquet', hive_types_autocast = false)
left join read_json('lake/events/*/*/_SUCCESS', hive_partitioning = true, hive_types_autocast = false) marker using (dt, hr)
where dt || hr < '%s' order by event_time, event_id::text;`
)

// TestApplication follows the page. Its traffic is too regular to reveal a wrong query, so the test
// then sends random events through crashes and restarts. After each, it compares the page's tables,
// service, funnel, dashboard and Parquet folders with a model of the topic. Some of the events belong
// to a cold range.
func TestApplication(t *testing.T) {
	if *python == "" && !*install {
		t.Skip("needs Python and DuckDB: run make suite NAME=application")
	}
	if !hasDuckDB() {
		t.Fatal("-tutorial.python needs -tutorial.duckdb or -tutorial.install")
	}
	installPython(t)
	installPrograms(t)
	t.Setenv("TZ", "Pacific/Auckland") // where the page's events are on another date
	ports := rig.FreePorts(t, len(addresses))
	s := &shop{reader: newReader(t, ports, 3*pageTimeout), today: time.Now().UTC().Truncate(day), random: rand.New(rand.NewPCG(1, 2))}
	s.follow(s.read("start/application"))
	if objects, _ := filepath.Glob(s.dir + "/cold/*/*/*/*.parquet"); len(objects) == 0 {
		t.Error("the page has moved no file to cold storage")
	}
	s.consume(pageRecords)
	s.compare()
	s.expectStatus("/users/999999", "404")
	s.expectStatus("/users/ann", "404")

	s.killDuringIngestion()
	s.expectStatus("/users/10", "503")
	s.enter(startNode)
	s.compare()

	for _, end := range []func(string){s.stop, s.kill} {
		end("broker")
		s.enter(startBroker)
		s.produce(1000)
		s.compare()
	}

	s.stopAll()
	s.enter(startBroker + startNode + "python3 service.py\n")
	s.enter("until nyala status; do sleep 1; done\nnyala sql --listen " + gatewayAddress + "\n")
	s.produce(1000)
	s.compare()
	s.enter("until nyala status; do sleep 1; done\nnyala verify profiles\nnyala verify hourly\n")
}

// shop is the running application.
type shop struct {
	*reader
	today  time.Time // the last midnight in UTC when the test began
	random *rand.Rand
	topic  []event // all records
}

// enter runs commands as if they were on the page.
func (s *shop) enter(script string) string { return s.runBlock(step{script: s.local.Replace(script)}) }

// consume reads the first n records into the model.
func (s *shop) consume(n int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.local.Replace(brokerAddress)), kgo.ConsumeTopics("shop"))
	rig.Check(s.T, err)
	defer client.Close()
	for len(s.topic) < n {
		fetches := client.PollFetches(s.ctx)
		rig.Check(s.T, fetches.Err())
		for _, record := range fetches.Records() {
			var e event
			rig.Check(s.T, json.Unmarshal(record.Value, &e))
			s.topic = append(s.topic, e)
		}
	}
}

// generate adds n records to the model, and returns them as lines. They are out of order, and
// include events of one instant, events that are sent twice, and late ones.
func (s *shop) generate(n int) []byte {
	var lines []byte
	for range n {
		e := event{
			User:   1 + s.random.IntN(1+s.random.IntN(3000)), // low ids are busy
			Time:   s.today.Add(-time.Duration(s.random.IntN(48)) * time.Hour),
			ID:     fmt.Sprintf("%08x-0000-4000-8000-%012x", s.random.Uint32(), len(s.topic)),
			Action: funnelSteps[s.random.IntN(len(funnelSteps))],
		}
		e.Properties = map[string]string{"plan": []string{"free", "pro"}[s.random.IntN(2)]}
		if e.Action == "buy" {
			e.Amount = money(s.random.IntN(10_000))
		}
		switch s.random.IntN(50) {
		case 0:
			e = s.topic[s.random.IntN(len(s.topic))]
		case 1:
			e.Time = e.Time.Add(-20 * day)
		}
		value, err := json.Marshal(e)
		rig.Check(s.T, err)
		s.topic = append(s.topic, e)
		lines = fmt.Appendf(lines, "%d|%s\n", e.User, value)
	}
	return lines
}

func (s *shop) produce(n int) {
	rig.Check(s.T, os.WriteFile(filepath.Join(s.dir, "more.txt"), s.generate(n), 0o600))
	s.enter("nyala demo produce shop --key-separator '|' <more.txt\n")
}

// killDuringIngestion kills the node in the middle of a steady stream of records.
func (s *shop) killDuringIngestion() {
	producer := s.shell(s.ctx, s.local.Replace("nyala demo produce shop --key-separator '|'"))
	producer.Stderr = s.Output()
	input, err := producer.StdinPipe()
	rig.Check(s.T, err)
	rig.Check(s.T, producer.Start())
	const batches = 300
	for i := range batches {
		_, err := input.Write(s.generate(100))
		rig.Check(s.T, err)
		if i == batches/2 {
			s.kill("n1")
		}
		wait.Sleep(s.ctx, 10*time.Millisecond)
	}
	rig.Check(s.T, input.Close())
	rig.Check(s.T, producer.Wait())
}

func (s *shop) compare() {
	// No event is three or four days old, so this also holds if the date changes during the test.
	kept := retained(s.topic, s.today.Add(-3*day))
	s.expect("nyala scan profiles --order key --format csv", profilesCSV(s.topic))
	s.expect("nyala scan hourly --order key --format csv", hourlyCSV(s.topic))
	s.expect("nyala scan events --count", fmt.Sprintln(len(kept)))
	s.expect("nyala sql --format csv <funnel.sql", funnelCSV(kept))
	// The oldest events within a week are at noon six days ago, and those before them are weeks old.
	s.expect(s.local.Replace(runPanels), panelsCSV(s.topic, kept, s.today.Add(-7*day)))
	s.compareFolders(kept)
	for _, user := range []int{1, 10, s.topic[len(s.topic)-1].User} {
		var response struct {
			Newest []struct {
				ID string `json:"event_id"`
			}
		}
		body, err := s.shell(s.ctx, fmt.Sprintf("curl -fsS %s/users/%d", s.local.Replace(serviceAddress), user)).Output()
		rig.Check(s.T, err)
		rig.Check(s.T, json.Unmarshal(body, &response))
		var got []string
		for _, e := range response.Newest {
			got = append(got, e.ID)
		}
		if want := newestIDs(kept, user, 20); !slices.Equal(got, want) {
			s.Fatalf("the newest events of user %d are\n%q, want\n%q", user, got, want)
		}
	}
}

// compareFolders checks the events in each folder, and the number of rows in its marker. It leaves
// out the hours from 23:00 yesterday, which are not published yet if the test runs around midnight.
func (s *shop) compareFolders(kept []event) {
	end := s.today.Add(-time.Hour)
	rig.Check(s.T, os.WriteFile(filepath.Join(s.dir, "folders.sql"), fmt.Appendf(nil, foldersSQL, end.Format("2006-01-0215")), 0o600))
	s.expect(s.local.Replace(exportNow)+" && duckdb -csv <folders.sql", foldersCSV(kept, end))
}

// expect repeats a command until it prints exactly want.
func (s *shop) expect(command, want string) {
	var got string
	s.await(func() bool {
		out, err := s.shell(s.ctx, command).CombinedOutput()
		got = strings.ReplaceAll(string(out), "\r\n", "\n")
		return err == nil && got == want
	})
	if got != want {
		s.Fatalf("%s printed\n%.1000s\nwant\n%.1000s", command, got, want)
	}
	s.Logf("%s\n%.200s", command, got)
}

func (s *shop) expectStatus(path, want string) {
	if got := s.enter("curl -sS -o /dev/null -w '%{http_code}' " + serviceAddress + path + "\n"); got != want {
		s.Fatalf("%s: got the status %s, want %s", path, got, want)
	}
}
