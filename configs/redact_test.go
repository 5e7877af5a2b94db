package configs

import (
	"io/fs"
	"strings"
	"testing"
)

// Each file has an error near a secret. Every secret contains the canary.
func TestFaultsShowNoSecret(t *testing.T) {
	const (
		canary = "Canary7"
		head   = "cluster: {name: c, nodes: [{id: n1, peer: 'n1:1', http: 'n1:2', data: d}]}\n"
		kafka  = "kafka:\n  brokers: [k:1]\n"
		sasl   = kafka + "  sasl:\n    mechanism: PLAIN\n    username: u\n    "
		flow   = kafka + "  sasl: {mechanism: PLAIN, username: u, "
		table  = "tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id]}]\n"
		pem    = "-----BEGIN PRIVATE KEY-----\n" + canary + "\n-----END PRIVATE KEY-----\n"
	)
	env := func(name string) (string, bool) {
		value, ok := map[string]string{"A": canary, "B": pem, "C": "u:" + canary + "@k:1", "KAFKA_PASSWORD": canary + "\n"}[name]
		return value, ok
	}
	readFile := func(name string) ([]byte, error) {
		if content, ok := map[string]string{"a": canary, "b": pem}[name]; ok {
			return []byte(content), nil
		}
		return nil, fs.ErrNotExist
	}
	for _, text := range []string{
		sasl + "pasword: %", sasl + "kennwort: %", sasl + `password: "%`, sasl + "password: *%", sasl + "password: !%",
		sasl + "password: &%",
		sasl + "password: @%", sasl + "password: a${%}", sasl + "password: a${%", sasl + "password: a${env:%}", sasl + "password: a: %",
		sasl + "password:%", sasl + "password=%", sasl + "password = %", sasl + "password %", sasl + `password: "a\%"`,
		sasl + "password: [%]", sasl + "password: {%}", sasl + "password: a\n      %: b", sasl + "password: 'a'%",
		sasl + "password_file: %", sasl + "password_file: ${env:A}", sasl + "password_file: ${file:a}", sasl + "password_file: ${env:Z:-%}",
		sasl + "password: x\n    client_secret: %", sasl + "password: x\n    clientSecret: %", sasl + "password: x\n    token: %",
		flow + "password: a,%}", flow + "password: a, %}", flow + "password: a}%}", flow + "password: 'a',%}", flow + "password:%}",
		flow + "\n    password: a,%}", kafka + "  sasl:\n    password:%", kafka + "  sasl: u:%@k",
		"kafka: {brokers: 1, sasl: {password: '${env:A}'}, schema_registry: {password: %}}",
		"kafka: {brokers: 1, sasl: {password: x, username: u}, schema_registry: {password: %}}",
		kafka + "  sasl: {mechanism: '${env:KAFKA_PASSWORD}'}", kafka + "  sasl.password: %",
		kafka + `  sasl.jaas.config: PlainLoginModule required username="u" password="%";`,
		kafka + `  sasl: PlainLoginModule required password="%";`, kafka + "sasl.password=%",
		kafka + "  tls: {key_password: %}", kafka + "  tls: {key_file: '${env:B}'}", kafka + "  tls: {key_file: '${file:b}'}",
		kafka + "  tls: {ca_file: '${env:B}'}", kafka + "  tls:\n    key_file: " + pem,
		kafka + "  tls:\n    key_file: |\n      " + strings.ReplaceAll(pem, "\n", "\n      "),
		kafka + "  schema_registry:\n    url: http://r\n    basic.auth.user.info: u:%", kafka + "  schema_registry: {url: 'http://u:%@r'}",
		kafka + "  schema_registry: {url: 'http://r?api_key=%'}",
		"kafka: {brokers: ['u:%@k:1']}", "kafka: {brokers: 'u:%@k:1'}",
		"kafka: {brokers: ['${env:C}']}", "kafka: {brokers: ['SASL://u:%@k:1']}",
		table + "exports: [{table: t, to: s3://lake, secret_access_key: %}]", table + "exports: [{table: t, to: 's3://id:%@lake'}]",
		table + kafka + "connectors: [{name: a, topics: [a], table: t, hash_secret: a,%}]",
	} {
		text = strings.ReplaceAll(text, "%", canary)
		if _, err := Parse("nyala.yaml", []byte(head+text+"\n"), env, readFile); err == nil {
			t.Errorf("%q: got no fault", text)
		} else if strings.Contains(err.Error(), canary) {
			t.Errorf("%q: the secret shows:\n%v", text, err)
		}
	}
}
