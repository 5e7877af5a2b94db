//go:build external

package tutorial

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
	"nyala/tools/child"
)

// welcome matches what the node prints, and captures its address and the commands that it suggests.
var welcome = regexp.MustCompile(`(?s)console +http://(\S+)/\n.*In another terminal:\n(.* status[^\n]*)`)

// TestOneCommandReadsApacheKafka starts a node without a file, and runs the commands that it suggests.
// The same command must then continue after a kill. packaging/test runs it with installed binaries.
func TestOneCommandReadsApacheKafka(t *testing.T) {
	server := rig.Kafka(t, kafka.Options{})
	rig.Check(t, kafka.CreateTopic(t.Context(), server.Addr(), "shop.orders", 3))
	installPrograms(t)
	r := newReader(t, rig.FreePorts(t, len(addresses)), pageTimeout)

	const batch = 3000
	for sent := batch; sent <= 2*batch; sent += batch {
		var lines []byte
		for id := sent - batch; id < sent; id++ {
			lines = fmt.Appendf(lines, `%d|{"order_id":%[1]d,"customer":{"country":"NO"}}`+"\n", id)
		}
		rig.Check(t, os.WriteFile(filepath.Join(r.dir, "orders.txt"), lines, 0o600))
		r.run("nyala demo produce shop.orders --key-separator '|' --brokers " + server.Addr() + " <orders.txt")

		rig.Check(t, os.RemoveAll(r.log("n1")))
		r.start("n1", "nyala run --brokers "+server.Addr()+" --topic shop.orders")
		var printed []string
		r.await(func() bool {
			printed = welcome.FindStringSubmatch(child.Tail(r.log("n1"), 100))
			return printed != nil
		})
		if printed == nil {
			t.Fatalf("the node printed\n%s", child.Tail(r.log("n1"), 100))
		}
		address, suggested := printed[1], printed[2]
		totals := step{script: "nyala scan shop_orders --aggregate 'count,sum(order_id)' --format csv --server " + address + "\n",
			want: fmt.Sprintf("%d,%d\n", sent, sent*(sent-1)/2)}
		r.follow([]step{totals, {script: "nyala verify shop_orders --server " + address + "\n", want: "...: exact\n"}})
		if out := r.run(suggested); !strings.Contains(out, " NO ") || !strings.Contains(out, "is healthy") {
			t.Errorf("%s printed\n%s", suggested, out)
		}
		if page := r.run("curl -fsS " + address); !strings.Contains(page, "<html") {
			t.Errorf("the console is\n%s", page)
		}
		r.kill("n1")
	}
}
