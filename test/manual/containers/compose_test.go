//go:build external && linux

package containers

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const composeFile = "../../../packaging/container/compose.yaml"

func TestComposeOmitsTheGatewayByDefault(t *testing.T) {
	rig.Check(t, prints("kafka n1 n2 n3 topic", `docker-compose --file $1 config --services | sort | xargs`, composeFile)())
}

func TestComposeClusterFollowsNewAddresses(t *testing.T) {
	var project struct {
		Services map[string]struct {
			Hostname    string
			Memory      int64 `json:"mem_limit,string"`
			ReadOnly    bool  `json:"read_only"`
			Command     []any
			Tmpfs       []string
			Volumes     []struct{ Type, Source, Target string }
			Healthcheck struct{ Test []string }
		}
	}
	config := sh(`docker-compose --file $1 --profile sql config --format json`, composeFile)
	rig.Check(t, json.Unmarshal([]byte(config), &project))
	s := newSite(t)
	for _, name := range []string{"n1", "n2", "n3"} {
		service := project.Services[name]
		c := &container{hostname: service.Hostname, dnsName: name, memory: service.Memory, readOnly: service.ReadOnly}
		for _, v := range service.Volumes {
			if v.Type == "bind" {
				c.bind(v.Source, v.Target, "ro")
				continue
			}
			sh(`cp -aT "$1" "$2"`, built+"/image/rootfs"+v.Target, s.dir+"/"+v.Source) // as an engine fills a new volume
			c.bind(s.dir+"/"+v.Source, v.Target, "rw")
		}
		for _, tmpfs := range service.Tmpfs {
			target, option, _ := strings.Cut(tmpfs, ":")
			c.mounts = append(c.mounts, object{"type": "tmpfs", "source": "tmpfs", "destination": target, "options": []string{option}})
		}
		s.all = append(s.all, c)
	}
	service := project.Services["sql"]
	sql := &container{image: sqlImage, hostname: "sql", args: service.Command, memory: service.Memory, readOnly: service.ReadOnly}
	checkGateway := func() error { _, err := s.exec(sql, service.Healthcheck.Test[1:]...); return err }
	s.gateways = append(s.gateways, sql)
	s.start(sql, 10)
	await(t, "the gateway is unhealthy without nodes", func() error {
		err := checkGateway()
		return rig.Expect(strings.Contains(fmt.Sprint(err), "HTTP 503"), "got %v, want status 503", err)
	})

	n1, n2, n3 := s.all[0], s.all[1], s.all[2]
	for i, c := range s.all {
		s.start(c, 11+i)
	}
	s.ingest("the cluster forms")
	s.wantConfined(n1, 930)
	healthCheck := project.Services["n1"].Healthcheck.Test[1:]
	await(t, "the health check passes", func() error { _, err := s.exec(n1, healthCheck...); return err })
	rig.Must(s.exec(n1, "nyala", "export", "events", "--to", "/tmp/events"))
	await(t, "the gateway's health check passes", checkGateway)
	s.awaitRowsBySQL(sql, "the gateway serves the rows")

	s.unplug(n3)
	for range 3 { // the first failures change how n1 queries n3
		var status api.Status
		out, _ := s.exec(n1, "nyala", "status", "--json")
		rig.Must(0, json.Unmarshal([]byte(out), &status))
		if n := status.Nodes[2]; status.Healthy || n.ID != "n3" || n.State != api.StateDown || strings.Contains(n.Reason, "n1") {
			t.Fatalf("n3 is unplugged, but the status has healthy %t and %+v", status.Healthy, n)
		}
	}
	s.start(n3, 23)
	s.ingest("n3 has a new address")

	s.unplug(n2)
	s.unplug(n3)
	s.start(n2, 23)
	s.start(n3, 12)
	s.ingest("n2 and n3 have swapped their addresses")

	for _, c := range s.all {
		s.stop(c)
	}
	for i, c := range s.all {
		s.start(c, 31+i)
	}
	s.ingest("all nodes have new addresses")
	s.awaitRowsBySQL(sql, "the gateway follows them")
	s.stop(sql)
}
