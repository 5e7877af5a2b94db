package protobuf

// Compiling the text of a schema and its references to a descriptor.

import (
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"nyala/ingest/decode"
	"nyala/internal/protobundle"
	"nyala/offsets/assert"
)

// rootName is the file name of the schema itself. No import has this name.
const rootName = "the schema"

//go:embed builtin.binpb
var builtinSet []byte

// builtins are the files below confluent/ and google/type/. Serializers register no references for
// them. builtin.py documents their origin.
var builtins = sync.OnceValue(func() []*descriptorpb.FileDescriptorProto {
	var set descriptorpb.FileDescriptorSet
	err := proto.Unmarshal(builtinSet, &set)
	assert.That(err == nil, "protobuf: built-in files: %v", err)
	plainOptions(set.ProtoReflect())
	return set.File
})

// Descriptor compiles a schema with its references.
func Descriptor(s *decode.WriterSchema) (protoreflect.FileDescriptor, error) {
	descriptor, _, err := compile(s)
	return descriptor, err
}

// implied holds the messages that a file's text does not declare as messages: the entries of its
// map fields, and its groups.
type implied map[protoreflect.FullName]bool

// note adds the implied messages among messages, at any depth. scope is the name of their parent.
func (all implied) note(source parser.Result, scope protoreflect.FullName, messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		name := scope.Append(protoreflect.Name(m.GetName()))
		if _, declared := source.MessageNode(m).(*ast.MessageNode); !declared {
			all[name] = true
		}
		all.note(source, name, m.NestedType)
	}
}

func compile(s *decode.WriterSchema) (protoreflect.FileDescriptor, implied, error) {
	unwritten := implied{}
	text, texts := protobundle.Split(s.Text)
	for _, r := range s.References {
		texts[r.Name] = r.Text
	}
	texts[rootName] = text
	find := func(name string) (found protocompile.SearchResult, err error) {
		if text, ok := texts[name]; ok && !strings.HasPrefix(name, "google/protobuf/") {
			found.Proto, err = parse(name, text, unwritten)
			return found, err
		}
		for _, f := range builtins() {
			if f.GetName() == name {
				found.Proto = f // the compiler copies it
				return found, nil
			}
		}
		return found, fmt.Errorf("the import %q is neither built in nor a reference of the schema", name)
	}
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(find)), MaxParallelism: 1}
	files, err := c.Compile(context.Background(), rootName)
	if err != nil {
		return nil, nil, err
	}
	return files[0], unwritten, nil
}

// parse parses one file. Its text is .proto source, or a descriptor in base64: some serializers
// register that, and some registries return it unchanged. The implied messages of the schema itself
// are added to unwritten.
func parse(name, text string, unwritten implied) (*descriptorpb.FileDescriptorProto, error) {
	if raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text)); err == nil {
		var f descriptorpb.FileDescriptorProto
		if proto.Unmarshal(raw, &f) == nil {
			f.Name = &name
			plainOptions(f.ProtoReflect())
			return &f, nil
		}
	}
	faults := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, strings.NewReader(text), faults)
	if err != nil {
		return nil, err
	}
	// Registries print schemas that protoc would reject, so the parser must not validate.
	result, err := parser.ResultFromAST(tree, false, faults)
	if err != nil {
		return nil, err
	}
	f := result.FileDescriptorProto()
	if name == rootName {
		unwritten.note(result, protoreflect.FullName(f.GetPackage()), f.MessageType)
	}
	plainOptions(f.ProtoReflect())
	return f, nil
}

// plainOptions removes from a descriptor all options that do not affect decoding. Registries accept
// custom options whose files they do not have. They also print a map as a message with the option
// map_entry, which a compiler accepts only from descriptors.
func plainOptions(m protoreflect.Message) {
	if f, ok := m.Interface().(*descriptorpb.FieldDescriptorProto); ok && f.JsonName == nil {
		f.JsonName = f.Name // generated code omits it, and the compiler needs it
	}

	// Only a message of options has this method. Any other message is searched for some below.
	if o, ok := m.Interface().(interface {
		GetUninterpretedOption() []*descriptorpb.UninterpretedOption
	}); ok {
		written := slices.Clone(o.GetUninterpretedOption())
		kept := m.Mutable(m.Descriptor().Fields().ByName("uninterpreted_option")).List()
		kept.Truncate(0)
		for _, option := range written {
			if len(option.Name) == 0 || slices.ContainsFunc(option.Name, (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension) {
				continue
			}
			switch option.Name[0].GetNamePart() {
			case "default", "features", "allow_alias":
				kept.Append(protoreflect.ValueOfMessage(option.ProtoReflect()))
			case "map_entry":
				if o, ok := o.(*descriptorpb.MessageOptions); ok {
					o.MapEntry = new(option.GetIdentifierValue() == "true")
				}
			}
		}
		return
	}

	for f, v := range m.Range {
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				plainOptions(v.List().Get(i).Message())
			}
		default:
			plainOptions(v.Message())
		}
	}
}

// named finds a message by its name, with or without the package. An empty name is the first one.
func named(file protoreflect.FileDescriptor, name string) (protoreflect.MessageDescriptor, error) {
	var names []string
	name = strings.TrimPrefix(name, ".")
	for queue := []protoreflect.MessageDescriptors{file.Messages()}; len(queue) > 0; queue = queue[1:] {
		for i := range queue[0].Len() {
			m := queue[0].Get(i)
			if m.IsMapEntry() {
				continue
			}
			full := string(m.FullName())
			if name == "" || name == full || string(file.Package())+"."+name == full {
				return m, nil
			}
			names = append(names, full)
			queue = append(queue, m.Messages())
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s has no message", rootName)
	}
	return nil, fmt.Errorf("%s has no message %q, want one of %s", rootName, name, strings.Join(names, ", "))
}

// declared finds a message by its index among those that the registry's text declares, which is how
// Confluent's wire format counts. It returns nil if there is none, or if it is a map entry.
func declared(siblings protoreflect.MessageDescriptors, position int64, unwritten implied) protoreflect.MessageDescriptor {
	for i := range siblings.Len() {
		if m := siblings.Get(i); !unwritten[m.FullName()] {
			position--
			if position == -1 && !m.IsMapEntry() {
				return m
			}
		}
	}
	return nil
}

// numbered finds a message by its index among its siblings, or returns nil. Serializers that work
// from a descriptor count map entries too, and those that work from text do not. A record is never
// a map entry, so an index that selects one was counted without them.
func numbered(siblings protoreflect.MessageDescriptors, position int64) protoreflect.MessageDescriptor {
	if position < 0 || position >= int64(siblings.Len()) {
		return nil
	}
	if m := siblings.Get(int(position)); !m.IsMapEntry() {
		return m
	}
	for i := range siblings.Len() {
		if m := siblings.Get(i); !m.IsMapEntry() {
			position--
			if position < 0 {
				return m
			}
		}
	}
	return nil
}
