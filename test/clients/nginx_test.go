//go:build external

package clients

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/clients/internal/driver"
	"nyala/test/internal/rig"
)

// nginxMain keeps nginx in one process, and its files in one folder.
const nginxMain = `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
    access_log access.log;
    client_body_temp_path temp;
    proxy_temp_path temp;
    fastcgi_temp_path temp;
    uwsgi_temp_path temp;
    scgi_temp_path temp;
    include site.conf;
}
`

// defaultNginx speaks HTTP/1.0 to the nodes, so a killed node's response seems to end normally.
const defaultNginx = `upstream nyala { server n1:7481; server n2:7481 backup; }
server {
    listen 443 ssl;
    ssl_certificate proxy.crt;
    ssl_certificate_key proxy.key;
    location / { proxy_pass https://nyala; }
}
`

func (s *site) startNginx(t *testing.T, config string) (address, accessLog string) {
	dir, address := t.TempDir(), rig.Loopback(rig.FreePort(t))
	s.save(dir+"/nginx.conf", nginxMain)
	s.save(dir+"/site.conf", strings.NewReplacer("listen 443", "listen "+address, "proxy.crt", s.path("access", "n1.crt"),
		"proxy.key", s.path("access", "n1.key"), "ca.crt", s.path("access", "ca.crt")).Replace(withNodes(config, s.Addresses())))
	program, _ := exec.LookPath("nginx")
	nginx := rig.StartServer(t, "nginx", exec.Command(cmp.Or(program, "/usr/sbin/nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr"))
	nginx.AwaitListening(t, time.Minute, address)
	return address, dir + "/access.log"
}

// checkKilledScan kills the node of each client's scan, and changes the table before they resume.
func (s *site) checkKilledScan(t *testing.T, drivers map[string][]string) {
	const total = 30_000 // of 1 KB each, which is more than the sockets buffer
	text := strings.Repeat("x", 1000)
	s.fill(t, total, text)
	address, accessLog := s.startNginx(t, defaultNginx)
	var scans sync.WaitGroup
	defer scans.Wait()
	killed, release := context.WithCancel(t.Context())
	defer release()
	for language, command := range drivers {
		begun, signal := context.WithCancel(t.Context())
		d, link := driver.Start(t, command), startSlowLink(t, address, func() { signal(); <-killed.Done() })
		scans.Go(func() {
			defer signal()
			got, err := callAll(d, s.open("load", "load", link), driver.Request{Call: "scan", Where: "id < 0"})
			ids := map[any]bool{}
			for _, row := range got.Rows {
				if fields := row.(map[string]any); fields["text"] == text {
					ids[fields["id"]] = true
				}
			}
			if err != nil || len(got.Rows) != total || len(ids) != total {
				t.Errorf("%s: got %d rows, of which %d are right, want %d: %v", language, len(got.Rows), len(ids), total, err)
			}
		})
		<-begun.Done()
	}
	s.fill(t, total+100, "changed")
	s.Nodes[0].Kill()
	release()
	scans.Wait()
	s.start(t, s.Nodes[0])
	if log := readFile(t, accessLog); strings.Count(log, `/scan HTTP/1.1" 200`) < 2*len(drivers) {
		t.Errorf("not every scan was interrupted:\n%s", log)
	}
}

// fill writes the rows from -1 to -total of the table load.
func (s *site) fill(t *testing.T, total int, text string) {
	client := api.Client{Server: s.Addresses()[1], TLS: true, Token: s.tokens["load"], HTTP: &http.Client{Transport: s.Transport}}
	var rows strings.Builder
	for id := 1; id <= total; id++ {
		fmt.Fprintf(&rows, "{\"id\": %d, \"text\": %q}\n", -id, text)
		if rows.Len() > 4<<20 || id == total {
			response, err := client.Send(t.Context(), "POST", "/api/v1/tables/load/rows", nil, "", strings.NewReader(rows.String()))
			rig.Check(t, err)
			response.Body.Close()
			rows.Reset()
		}
	}
}

// startSlowLink relays connections to an address. Each calls pause once it has passed 500 KB back.
func startSlowLink(t *testing.T, address string, pause func()) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	rig.Check(t, err)
	t.Cleanup(func() { listener.Close() })
	relay := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		defer server.Close()
		go io.Copy(server, client)
		if _, err := io.CopyN(client, server, 500_000); err == nil {
			pause()
			io.Copy(client, server)
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go relay(client)
		}
	}()
	return listener.Addr().String()
}
