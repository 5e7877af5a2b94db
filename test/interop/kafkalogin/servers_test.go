//go:build external

package kafkalogin

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// sessionAge is how often the broker demands a new login on an open connection.
const sessionAge = 3 * time.Second

// servers is Apache Kafka with an OIDC provider and a KDC. Their files are in the site's directory.
type servers struct {
	site
	open, sasl, mutual string // the broker's listeners: plain text, SASL over TLS, and mutual TLS
	issuer             string
}

func startServers(s site) *servers {
	ports := rig.FreePorts(s, 4)
	v := &servers{site: s, sasl: rig.Loopback(ports[0]), mutual: rig.Loopback(ports[1]), issuer: "http://" + rig.Loopback(ports[2])}
	check(os.CopyFS(s.dir, os.DirFS("oidc")))
	s.run("npm ci --ignore-scripts --no-audit --no-fund --prefer-offline")
	s.serve(rig.Loopback(ports[2]), "node", s.path("provider.js"), strconv.Itoa(ports[2]), secret)
	s.startKDC(rig.Loopback(ports[3]))
	s.writeStores()
	v.startKafka()
	return v
}

// run executes a command in the site's directory. % stands for the secret.
func (s site) run(command string) {
	s.Helper()
	words := strings.Fields(strings.ReplaceAll(command, "%", secret))
	rig.Exec(s, s.dir, words[0], words[1:]...)
}

// serve starts a server, and waits until it listens.
func (s site) serve(address, program string, args ...string) {
	rig.StartServer(s, program, exec.Command(program, args...)).AwaitListening(s, time.Minute, address)
}

func (s site) startKDC(address string) {
	config := s.write("krb5.conf", fmt.Sprintf(`[libdefaults]
default_realm = NYALA.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
[realms]
NYALA.TEST = {
kdc = %[1]s
kdc_listen = %[1]s
kdc_tcp_listen = %[1]s
database_name = %[2]s/principals
key_stash_file = %[2]s/stash
}
`, address, s.dir))
	s.Setenv("KRB5_CONFIG", config)
	s.Setenv("KRB5_KDC_PROFILE", config)
	s.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin")
	s.run("kdb5_util create -s -P %")
	s.run("kadmin.local addprinc -randkey kafka/127.0.0.1")
	s.run("kadmin.local ktadd -k kafka.keytab kafka/127.0.0.1")
	s.run("kadmin.local addprinc -randkey +requires_preauth nyala")
	s.run("kadmin.local ktadd -k outdated.keytab nyala") // each ktadd changes the keys
	s.run("kadmin.local ktadd -k nyala.keytab nyala")
	s.serve(address, "krb5kdc", "-n")
}

// writeStores converts keys with the tools that users have.
func (s site) writeStores() {
	ca := s.issue("ca", nil)
	s.issue("broker", ca, loopback)
	s.issue("user", ca)
	s.run("openssl pkcs12 -export -in broker.crt -inkey broker.key -out broker.p12 -passout pass:%")
	s.run("openssl pkcs12 -export -in user.crt -inkey user.key -certfile ca.crt -out openssl.p12 -passout pass:%")
	s.run("openssl pkcs8 -topk8 -in user.key -out pkcs8.key -passout pass:%")
	s.run("openssl ec -aes256 -in user.key -out traditional.key -passout pass:%")
	const convert = "keytool -importkeystore -deststoretype PKCS12 -srcstorepass % -deststorepass % "
	s.run("keytool -importcert -noprompt -file ca.crt -storetype JKS -keystore trust.jks -storepass %")
	s.run(convert + "-srckeystore trust.jks -destkeystore trust.p12")
	s.write("keytool.p12", string(rig.Must(os.ReadFile(s.path("trust.p12"))))) // Kafka's manual imports the CA into the keystore
	s.run(convert + "-srckeystore openssl.p12 -destkeystore keytool.p12")
}

func (v *servers) startKafka() {
	const listener, security = "listener.name.sasl_ssl.", "org.apache.kafka.common.security."
	v.open = rig.Kafka(v, kafka.Options{
		Listeners: map[string]string{"SASL_SSL": v.sasl, "SSL": v.mutual},
		JavaFlags: []string{rig.QuickJava, "-Djava.security.krb5.conf=" + v.path("krb5.conf"),
			"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + v.issuer + "/jwks"},
		Settings: map[string]string{
			"ssl.keystore.location": v.path("broker.p12"), "ssl.keystore.password": secret,
			"ssl.truststore.location": v.path("trust.jks"), "ssl.truststore.password": secret,
			"listener.name.ssl.ssl.client.auth":   "required",
			"connections.max.reauth.ms":           fmt.Sprint(sessionAge.Milliseconds()),
			"sasl.enabled.mechanisms":             "PLAIN,SCRAM-SHA-512,OAUTHBEARER,GSSAPI",
			"sasl.kerberos.service.name":          "kafka",
			"sasl.oauthbearer.jwks.endpoint.url":  v.issuer + "/jwks",
			"sasl.oauthbearer.expected.issuer":    v.issuer,
			"sasl.oauthbearer.expected.audience":  "kafka",
			"sasl.oauthbearer.clock.skew.seconds": "1",

			listener + "plain.sasl.jaas.config":         security + `plain.PlainLoginModule required user_nyala="` + secret + `";`,
			listener + "scram-sha-512.sasl.jaas.config": security + "scram.ScramLoginModule required;",
			listener + "oauthbearer.sasl.jaas.config":   security + "oauthbearer.OAuthBearerLoginModule required;",
			listener + "gssapi.sasl.jaas.config": "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true " +
				`principal="kafka/127.0.0.1@NYALA.TEST" keyTab="` + v.path("kafka.keytab") + `";`,
			listener + "oauthbearer.sasl.server.callback.handler.class": security + "oauthbearer.OAuthBearerValidatorCallbackHandler",
		},
	}).Addr()
}

// setPassword sets the SCRAM password of the user nyala in Kafka.
func (v *servers) setPassword(password string) {
	client := rig.Must(kgo.NewClient(kgo.SeedBrokers(v.open)))
	defer client.Close()
	user := kadm.UpsertSCRAM{User: "nyala", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
	check(rig.Must(kadm.NewClient(client).AlterUserSCRAMs(v.Context(), nil, []kadm.UpsertSCRAM{user})).Error())
}
