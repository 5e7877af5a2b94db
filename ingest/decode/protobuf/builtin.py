"""Writes builtin.binpb: the descriptors of the files that schemas import without a reference.

They come from the packages confluent-kafka and googleapis-common-protos, both under the Apache
License 2.0, at the versions of test/serializers/requirements.txt.

    python builtin.py > builtin.binpb
"""
import importlib
import pkgutil
import sys

import google.type
from google.protobuf.descriptor_pb2 import FileDescriptorSet

modules = sorted("google.type." + m.name for m in pkgutil.iter_modules(google.type.__path__))
for name in "meta", "type.decimal", "type.variant", "types.decimal":
    modules.append(f"confluent_kafka.schema_registry.confluent.{name}_pb2")

files = FileDescriptorSet()
for module in modules:
    file = files.file.add()
    importlib.import_module(module).DESCRIPTOR.CopyToProto(file)
    file.ClearField("options")
sys.stdout.buffer.write(files.SerializeToString(deterministic=True))
