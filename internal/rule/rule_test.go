package rule

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// pinned has the rules of each version. Stored connectors name only a version, so the list of a
// released version must never change.
var pinned = map[string]string{
	"2": `LenientConversions MissingKafkaTimestamp DeleteNeedsFullKey DeletedField WrappedJSON TrailingZeroBytes
		LooseUnmappedFields JSONObjectsInStrings RejectEnvelopes TombstoneKeyForms RejectUnreadableKeys OtherFormatAdvice`,
	"3": `Editions GlueHeaders AvroHeaders RepeatedAvroTypes ObjectsInStrings OneofNames DeclaredMessageIndexes SchemaIDsBySubject
		TombstoneKeyFromAdd BitsAsNumbers WallClockZones WidenOnOverflow DebeziumEventMetadata DebeziumCloudEvents
		DebeziumDocuments DebeziumPlaceholderForms DebeziumConfirmedKeys DebeziumRegisteredTypes TruncationChecksOrigin
		FramingAdvice KeyFormatAdvice`,
	"4": `NestedBatches EvolveEnclosingFields UnicodeColumnNames AvroSchemaComments StrictEightByteKeys ExactWholeFloats
		FloatTwins EndOfDay DatesAsTimestamps RejectChangeEnvelopes RejectLengthPrefix`,
	"5": `LosslessConversions DerivedColumns GuessedTypes ExtendedJSONTypes HashedCopies LargerBatches SourceChecks
		MoreEnvelopeOperations PaddedBinary KeepUnloggedColumns SkipPartitionTruncations GoldenGateTimes MongoDBEmptyLookups
		MongoDBBareNaN HBaseDroppedCellDeletes HBaseEmptyCellsAreBinary OTLPListsInvalidText OTLPLogTime`,
	"6": `HashedInAnyCase ExpiryBounds TypedJSON FilterSeesRequiredNulls MisreadTimes`,
	"7": `ColumnBounds WholeMeasurements SkipRepeatedDeletes MisreadDeletes`,
}

// The test reads the source, so that it also finds a rule that nobody has pinned.
func TestRulesKeepTheirVersions(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "rule.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	declared := map[string]string{}
	for node := range ast.Preorder(file) {
		if constant, ok := node.(*ast.ValueSpec); ok {
			declared[constant.Names[0].Name] = types.ExprString(constant.Values[0])
		}
	}
	for version, names := range pinned {
		for name := range strings.FieldsSeq(names) {
			if declared[name] != version {
				t.Errorf("%s: got the version %q, want %s, on which stored connectors depend", name, declared[name], version)
			}
			delete(declared, name)
		}
	}
	for name := range declared {
		t.Errorf("%s is not pinned: add it to a version that has not been released", name)
	}
}

func TestRuleAppliesFromItsVersion(t *testing.T) {
	for first := 1; first < 256; first++ {
		for version := range 256 {
			if got, want := Applies(Rule(first), uint8(version)), version == 0 || version >= first; got != want {
				t.Fatalf("a rule of version %d under version %d: got %v, want %v", first, version, got, want)
			}
		}
	}
}
