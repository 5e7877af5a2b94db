"""produce.py BROKER: writes each batch of OpenTelemetry's SDK to SIGNAL_proto and SIGNAL_json.

It prints a line after the first batch, and the number of items after its input has ended.
"""
import importlib
import select
import sys

from confluent_kafka import Producer
from opentelemetry import trace
from opentelemetry._logs import SeverityNumber
from opentelemetry.sdk import metrics
from opentelemetry.sdk._logs import LoggerProvider
from opentelemetry.sdk._logs.export import InMemoryLogRecordExporter, SimpleLogRecordProcessor
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation, View
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

BATCH = 20
producer = Producer({"bootstrap.servers": sys.argv[1], "enable.idempotence": True})
failures = []


def send(signal, module, function, batch):
    def encoded(encoding):
        return getattr(importlib.import_module(f"opentelemetry.exporter.otlp.{encoding}.common.{module}"), function)(batch)

    for encoding, value in ("proto", encoded("proto").SerializeToString()), ("json", encoded("json").to_json()):
        producer.produce(f"{signal}_{encoding}", value, on_delivery=lambda error, _: error and failures.append(error))


def run_batch(first):
    resource = Resource.create({"service.name": f"shop-{first // BATCH % 3}"})
    logs, spans = InMemoryLogRecordExporter(), InMemorySpanExporter()
    points = InMemoryMetricReader({metrics.Counter: AggregationTemporality.DELTA})
    loggers, tracers = LoggerProvider(resource, shutdown_on_exit=False), TracerProvider(resource=resource, shutdown_on_exit=False)
    meters = metrics.MeterProvider([points], resource, shutdown_on_exit=False,
                                   views=[View(instrument_name="size", aggregation=ExponentialBucketHistogramAggregation())])
    loggers.add_log_record_processor(SimpleLogRecordProcessor(logs))
    tracers.add_span_processor(SimpleSpanProcessor(spans))
    logger, tracer, meter = loggers.get_logger("cart", "1.2"), tracers.get_tracer("cart", "1.2"), meters.get_meter("cart", "1.2")
    instruments = [meter.create_gauge("load").set, meter.create_counter("orders").add, meter.create_histogram("took").record,
                   meter.create_histogram("size").record]
    for item in range(first, first + BATCH):
        attributes = {"item": item, "note": f'é "{item}"', "paid": True, "ratio": item + 0.5, "sizes": [item, 2]}
        link = trace.Link(trace.SpanContext(item + 1, item + 2, is_remote=True), {"why": "retry"})
        with tracer.start_as_current_span("pay", kind=trace.SpanKind.SERVER, attributes=attributes, links=[link]) as span:
            span.add_event("charged", {"item": item})
            logger.emit(severity_number=SeverityNumber.WARN, body=f"line {item}", attributes=attributes)
            instruments[item % 4](item + 1, attributes)
    send("logs", "_log_encoder", "encode_logs", logs.get_finished_logs())
    send("traces", "trace_encoder", "encode_spans", spans.get_finished_spans())
    send("metrics", "metrics_encoder", "encode_metrics", points.get_metrics_data())
    meters.shutdown()
    assert producer.flush(60) == 0 and not failures, failures


run_batch(0)
print("started", flush=True)
items = BATCH
while not select.select([sys.stdin], [], [], 0.15)[0]:
    run_batch(items)
    items += BATCH
print(items)
