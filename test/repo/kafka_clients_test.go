package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// kafkaClientPackage is the only package of the product that creates Kafka clients.
const kafkaClientPackage = "ingest/internal/kafka"

// offlineKafkaClient is the file that creates a client only to take its decompressor. It cannot connect.
const offlineKafkaClient = "ingest/internal/fetch/library.go"

// kafkaConstructors maps each package of the Kafka library to its function that creates a client.
var kafkaConstructors = map[string]string{
	"github.com/twmb/franz-go/pkg/kgo":  "NewClient",
	"github.com/twmb/franz-go/pkg/kadm": "NewOptClient",
}

// strayKafkaClients returns where a file creates a Kafka client although it may not. Tests and tools
// play Kafka's other clients, so they may.
func strayKafkaClients(f sourceFile) (found []token.Pos) {
	top := topFolder(f.dir())
	if f.test || top == "test" || top == "tools" || slices.Contains(harnesses, f.dir()) || f.dir() == kafkaClientPackage {
		return nil
	}
	if f.name == offlineKafkaClient {
		return nil
	}
	constructors := map[string]string{} // by the name that this file calls the package
	for _, spec := range f.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		constructors[localName(spec, imported)] = kafkaConstructors[imported]
	}
	ast.Inspect(f.File, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := s.X.(*ast.Ident); ok && constructors[x.Name] == s.Sel.Name {
				found = append(found, s.Pos())
			}
		}
		return true
	})
	return found
}

func TestOnePackageCreatesKafkaClients(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	files, set := sourceFiles(t)
	for _, f := range files {
		for _, at := range strayKafkaClients(f) {
			t.Errorf("%s: only %s creates Kafka clients; in ingest, call Kafka.newClient", set.Position(at), kafkaClientPackage)
		}
	}
}

func TestStrayKafkaClientsAreFound(t *testing.T) {
	const source = `package p
import (k "github.com/twmb/franz-go/pkg/kgo"; "github.com/twmb/franz-go/pkg/kadm")
var _, _, _ = k.NewClient, kadm.NewOptClient, kadm.NewClient`
	parsed, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{
		"ingest/sample.go": 2, "ingest/sample_test.go": 0, "tools/demo/produce.go": 0, kafkaClientPackage + "/client.go": 0,
	} {
		if got := len(strayKafkaClients(sourceFile{name, strings.HasSuffix(name, "_test.go"), parsed})); got != want {
			t.Errorf("%s: %d stray clients, want %d", name, got, want)
		}
	}
}
