//go:build external

package kafkalogin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

func TestRealKafka(t *testing.T) {
	binary := rig.Binary(t)
	v := startServers(newSite(t))
	t.Run("commands", func(t *testing.T) { v.testCommands(site{t, v.dir}, binary) })

	v.setPassword(secret)
	password, client := v.write("password", secret), v.write("client", secret)
	for _, r := range []rotation{{
		mechanism: "SCRAM-SHA-512", settings: "username: nyala, password: '${file:" + password + "}'",
		revoke: func(site) { v.setPassword(secret + "new") },
		reason: []string{"SASL_AUTHENTICATION_FAILED", "check username and password"},
		repair: func() { v.write("password", secret+"new") },
	}, {
		mechanism: "OAUTHBEARER",
		settings:  "token_url: '" + v.issuer + "/token', scopes: [kafka], client_id: nyala, client_secret: '${file:" + client + "}'",
		revoke:    func(site) { v.write("client", secret+"wrong") },
		reason:    []string{"invalid_client", "client_secret"},
		repair:    func() { v.write("client", secret) },
	}, {
		mechanism: "GSSAPI", settings: "principal: nyala@NYALA.TEST, keytab_file: " + v.path("nyala.keytab"),
		revoke: func(s site) { s.run("kadmin.local ktadd -k " + v.path("next.keytab") + " nyala") },
		reason: []string{"no Kerberos ticket for nyala@NYALA.TEST", "keytab_file is current"},
		repair: func() { check(os.Rename(v.path("next.keytab"), v.path("nyala.keytab"))) },
	}} {
		var done sync.WaitGroup // t.Parallel cannot be combined with t.Setenv
		done.Go(func() { t.Run(r.mechanism, func(t *testing.T) { v.testRotation(newSite(t), binary, r) }) })
		defer done.Wait()
	}
}

// testCommands reads a topic with nyala config infer, with valid and invalid settings.
func (v *servers) testCommands(s site, binary string) {
	check(kafka.CreateTopic(s.Context(), v.open, "sample", 1))
	producer := rig.Must(kgo.NewClient(kgo.SeedBrokers(v.open), kgo.DefaultProduceTopic("sample")))
	defer producer.Close()
	check(producer.ProduceSync(s.Context(), kgo.StringRecord(`{"id": 1}`)).FirstErr())
	const (
		trust  = "tls: {ca_file: ca.crt"
		sasl   = trust + "}\n  sasl: {mechanism: "
		gssapi = sasl + "GSSAPI, principal: nyala@NYALA.TEST, "
	)
	oauth := sasl + "OAUTHBEARER, token_url: '" + v.issuer + "/token', client_id: nyala, client_secret: %"
	for _, c := range [][]string{ // the listener, the settings, and the parts of the error
		{v.mutual, trust + ", cert_file: user.crt, key_file: pkcs8.key, key_password: %}"},
		{v.mutual, trust + ", cert_file: user.crt, key_file: traditional.key, key_password: %}"},
		{v.mutual, trust + ", keystore_file: openssl.p12, keystore_password: %}"},
		{v.mutual, "tls: {truststore_file: trust.p12, truststore_password: %, keystore_file: keytool.p12, keystore_password: %}"},
		{v.mutual, "tls: {truststore_file: trust.jks}", "keytool -importkeystore"},
		{v.mutual, trust + "}", "client certificate"},
		{v.mutual, "", "kafka.tls"},
		{v.open, trust + "}", "kafka.tls"},
		{v.open, "sasl: {mechanism: PLAIN, username: nyala, password: %}", "has PLAIN enabled"},
		{v.sasl, trust + "}", "kafka.sasl"},
		{v.sasl, sasl + "PLAIN, username: nyala, password: %}"},
		{v.sasl, sasl + "SCRAM-SHA-256, username: nyala, password: %}", "has SCRAM-SHA-256 enabled"},
		{v.sasl, oauth + ", scopes: [kafka], extensions: {pool: p}}"},
		{v.sasl, oauth + "}", "invalid_token", "scopes"},
		{v.sasl, gssapi + "keytab_file: nyala.keytab}"},
		{v.sasl, gssapi + "keytab_file: outdated.keytab}", "keytab_file is current"},
		{v.sasl, gssapi + "keytab_file: nyala.keytab, service_name: other}", "other/127.0.0.1", "check service_name"},
	} {
		config, start := s.configure(c[0], strings.ReplaceAll(c[1], "%", secret)), time.Now()
		infer := rig.CLI{Binary: binary}.Command(s.Context(), "config", "infer", "--topic", "sample", "--config", config)
		out, err := infer.CombinedOutput()
		if err != nil {
			err = errors.New(string(out))
		}
		s.Logf("%q: after %s: %v", c[1], time.Since(start).Round(time.Millisecond), err)
		s.expect(err, c[2:]...)
	}
}

// rotation is a login whose credentials become invalid, and are then replaced.
type rotation struct {
	mechanism, settings string
	revoke              func(site)
	reason              []string // the parts of the connector's reason in between
	repair              func()
}

const rotationConfig = `cluster: {name: login, nodes: [{id: n1, peer: '%s', http: '%s', data: '%s', rack: a}]}
kafka: {brokers: ['%s'], tls: {ca_file: '%s'}, sasl: {mechanism: %[6]s, %[7]s}}
tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]
connectors: [{name: %[6]s, topics: [%[6]s], table: events, dead_letter_topic: %[6]s.dead}]
`

// testRotation rotates the credentials of a running node while records are produced.
func (v *servers) testRotation(s site, binary string, r rotation) {
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	topic := r.mechanism
	check(errors.Join(kafka.CreateTopic(ctx, v.open, topic, 2), kafka.CreateTopic(ctx, v.open, topic+".dead", 1)))
	cluster := rig.NewCluster(s, rig.Options{Binary: binary, Dir: s.dir})
	node := cluster.Nodes[0]
	s.write("nyala.yaml", fmt.Sprintf(rotationConfig, node.Peer, node.HTTP, node.Data, v.sasl, v.path("ca.crt"), r.mechanism, r.settings))
	check(node.Start())
	var shown strings.Builder
	defer func() {
		if s.Failed() {
			s.Log(shown.String()[max(0, shown.Len()-2000):])
		}
	}()
	await := func(what string, wanted func(st api.Status, reason string, rows int64) bool) {
		start := time.Now()
		deadline, _ := ctx.Deadline()
		cluster.Timeout = time.Until(deadline)
		st := cluster.AwaitStatus(s, what, func(st api.Status) bool {
			fmt.Fprint(&shown, st)
			i := slices.IndexFunc(st.Tables, func(t api.Table) bool { return t.Name == "events" })
			return i >= 0 && wanted(st, st.Connectors[0].Reason, st.Tables[i].Rows)
		})
		s.Logf("%s after %s: %v", what, time.Since(start).Round(time.Millisecond), st.Reasons)
	}
	producer := rig.Must(kgo.NewClient(kgo.SeedBrokers(v.open), kgo.DefaultProduceTopic(topic)))
	defer producer.Close()
	stop := produce(ctx, producer)
	defer stop()

	await("reading", func(st api.Status, _ string, rows int64) bool { return st.Healthy && rows > 0 })
	time.Sleep(3 * sessionAge) // also longer than a token's lifetime
	if log := string(rig.Must(os.ReadFile(node.Log))); strings.Contains(log, "sasl") {
		s.Errorf("a reauthentication failed:\n%s", log)
	}
	r.revoke(s)
	await("named", func(_ api.Status, reason string, _ int64) bool { return containsAll(reason, r.reason...) })
	await("unhealthy", func(st api.Status, _ string, _ int64) bool {
		return containsAll(fmt.Sprint(st.Reasons), "logging in to Kafka")
	})
	check(producer.ProduceSync(ctx, kgo.StringRecord("not json")).FirstErr())
	r.repair()
	await("recovered", func(st api.Status, reason string, _ int64) bool { return st.Healthy && reason == "" })
	produced := stop()
	await(fmt.Sprint(produced, " rows"), func(st api.Status, _ string, rows int64) bool {
		return rows == produced && st.Connectors[0].LagRecords == 0
	})

	_, err := node.Run(ctx, "verify", "events")
	s.expect(err)
	if end, _ := rig.Must(kadm.NewClient(producer).ListEndOffsets(ctx, topic+".dead")).Lookup(topic+".dead", 0); end.Offset < 1 {
		s.Error("the dead letter topic is empty")
	}
	s.expect(node.Stop())
	if all := shown.String() + string(rig.Must(os.ReadFile(node.Log))); strings.Contains(all, secret) || strings.Contains(all, "eyJhbGci") {
		s.Error("the status or the log has a secret or a JWT")
	}
}

// produce writes records with distinct ids until stop is called, which returns their number.
func produce(ctx context.Context, client *kgo.Client) (stop func() int64) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	var n int64
	done.Go(func() {
		for wait.Sleep(ctx, 50*time.Millisecond) {
			var records []*kgo.Record
			for range 200 {
				n++
				records = append(records, kgo.KeyStringRecord(fmt.Sprint(n), fmt.Sprintf(`{"id": %d}`, n)))
			}
			check(client.ProduceSync(context.Background(), records...).FirstErr())
		}
	})
	return func() int64 {
		cancel()
		done.Wait()
		return n
	}
}
