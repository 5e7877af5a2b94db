"""Writes events with Confluent's serializers: write.py REGISTRY_URL < job > cases. writers.go has both forms."""
import base64
import datetime
import decimal
import json
import sys
import uuid

from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer, topic_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer, decimal_to_protobuf
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, timestamp_pb2

job = json.loads(sys.stdin.buffer.read())
registry = SchemaRegistryClient.new_client({"url": sys.argv[1]})


def nanoseconds(text):
    return json_format.ParseDict(text, timestamp_pb2.Timestamp()).ToNanoseconds()


def instant(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))


# What Python has for a value of JSON, by its type in Avro.
AVRO = {
    "float": float, "double": float, "bytes": base64.b64decode, "fixed": base64.b64decode,
    "uuid": uuid.UUID, "decimal": decimal.Decimal, "date": datetime.date.fromisoformat,
    "time-millis": datetime.time.fromisoformat, "time-micros": datetime.time.fromisoformat,
    "timestamp-millis": instant, "timestamp-micros": instant, "timestamp-nanos": nanoseconds,
}


def avro_event(event):
    record = dict(event)
    for field in json.loads(job["Avro"])["fields"]:
        kind = field["type"]
        kind = kind.get("logicalType", kind["type"]) if isinstance(kind, dict) else str(kind)
        if kind in AVRO:
            record[field["name"]] = AVRO[kind](event[field["name"]])
    return record


def time_of_day(text):
    t = datetime.time.fromisoformat(text)
    return {"hours": t.hour, "minutes": t.minute, "seconds": t.second, "nanos": t.microsecond * 1000}


# What json_format takes for a value, by its message.
PROTOBUF = {
    "Decimal": lambda text: json_format.MessageToDict(decimal_to_protobuf(decimal.Decimal(text), 2)),
    "Date": lambda text: dict(zip(("year", "month", "day"), map(int, text.split("-")))),
    "TimeOfDay": time_of_day,
    "Duration": lambda seconds: f"{seconds}s",
}

pool = descriptor_pool.Default()
for raw in map(base64.b64decode, job["Files"]):
    if "/" not in descriptor_pb2.FileDescriptorProto.FromString(raw).name:  # the serializer has imported the others
        pool.AddSerializedFile(raw)
Key, Event = (message_factory.GetMessageClass(pool.FindMessageTypeByName(name)) for name in ("shop.Key", "shop.Event"))


def protobuf_event(event):
    record = dict(event)
    for field in Event.DESCRIPTOR.fields:
        if field.message_type and field.message_type.name in PROTOBUF:
            record[field.name] = PROTOBUF[field.message_type.name](event[field.name])
    return json_format.ParseDict(record, Event())


def serializers(form, conf):
    """The serializers of keys and of values, and what makes their objects."""
    if form == "avro":
        key = '{"type":"record","name":"Key","fields":[{"name":"id","type":"long"}]}'
        return AvroSerializer(registry, key, conf=conf), dict, AvroSerializer(registry, job["Avro"], conf=conf), avro_event
    if form == "protobuf":
        return ProtobufSerializer(Key, registry, conf), Key, ProtobufSerializer(Event, registry, conf), protobuf_event
    text = '{"title":"Event","type":"object","properties":{"id":{"type":"integer"}},"required":["id"]}'
    return JSONSerializer(text, registry, conf=conf), dict, JSONSerializer(text, registry, conf=conf), dict


def registered(subject):
    found = registry.get_latest_version(subject)
    references = [{"Name": r.name, "Text": registry.get_version(r.subject, r.version).schema.schema_str} for r in found.schema.references or []]
    schema = {"Type": found.schema.schema_type or "AVRO", "Text": found.schema.schema_str, "References": references}
    yield {"ID": {"Number": found.schema_id}, "Schema": schema}
    if found.guid:
        yield {"ID": {"GUID": list(uuid.UUID(found.guid).bytes)}, "Schema": schema}


def case(topic, form, conf):
    write_key, key_of, write_value, value_of = serializers(form, {"subject.name.strategy": topic_subject_name_strategy, **conf})
    records = []
    for event in job["Events"]:
        headers = []
        key = write_key(key_of(id=event["id"]), SerializationContext(topic, MessageField.KEY, headers))
        value = write_value(value_of(event), SerializationContext(topic, MessageField.VALUE, headers))
        records.append({"Key": key, "Value": value, "Headers": [{"Key": k, "Value": v} for k, v in headers]})
    return {"Topic": topic, "Format": form, "Records": records, "Schemas": [*registered(topic + "-key"), *registered(topic + "-value")]}


cases = []
for form in "avro", "protobuf", "json-schema":
    cases.append(case("python-" + form, form, {}))
    if any("GUID" in s["ID"] for s in cases[-1]["Schemas"]):
        cases.append(case(f"python-{form}-header", form, {"schema.id.serializer": header_schema_id_serializer}))
json.dump(cases, sys.stdout, default=lambda raw: base64.b64encode(raw).decode())
