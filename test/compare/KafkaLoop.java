// The consumer loop that feeds Kudu, QuestDB and HBase. doc.go describes the protocol.

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

record KafkaLoop(String broker, String topic, String group, int partitions, int threads) {
  static final int BATCH_ROWS = 20_000;

  /** Stores the events of one thread. */
  interface Sink {
    void add(byte[] event) throws IOException;

    /** Returns once the servers have acknowledged all events. */
    void flush() throws IOException;
  }

  KafkaLoop(String[] args) {
    this(args[0], args[1], args[2], Integer.parseInt(args[3]), Integer.parseInt(args[4]));
  }

  /** Copies the topic up to its end, with a sink for each thread. */
  void copy(Callable<Sink> sinks) throws Exception {
    CompletionService<Void> workers = new ExecutorCompletionService<>(Executors.newFixedThreadPool(threads));
    for (int i = 0; i < threads; i++) {
      List<TopicPartition> share = new ArrayList<>();
      for (int partition = i; partition < partitions; partition += threads) {
        share.add(new TopicPartition(topic, partition));
      }
      workers.submit(() -> copyShare(share, sinks.call()));
    }
    for (int i = 0; i < threads; i++) {
      workers.take().get();
    }
  }

  /** Offsets are committed only after their rows are acknowledged. */
  private Void copyShare(List<TopicPartition> share, Sink sink) throws IOException {
    Map<String, Object> settings = Map.of("bootstrap.servers", broker, "group.id", group, "enable.auto.commit", false,
        "auto.offset.reset", "earliest", "max.poll.records", BATCH_ROWS / 2, "max.partition.fetch.bytes", 4 << 20);
    KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.assign(share);
    long left = consumer.endOffsets(share).values().stream().mapToLong(Long::longValue).sum();
    while (left > 0) {
      for (int rows = 0; rows < BATCH_ROWS && left > 0; ) {
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          sink.add(record.value());
          rows++;
          left--;
        }
      }
      sink.flush();
      consumer.commitAsync();
    }
    return null;
  }

  /** Reports a step, and waits for permission to continue. */
  static void step(String line) throws IOException {
    System.out.println(line);
    System.in.read();
  }

  /** Runs a driver, reports its count of rows, and exits. The clients' threads would keep the process alive. */
  static void exitAfter(Callable<Long> driver) {
    try {
      System.out.println("rows " + driver.call());
      System.exit(0);
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
  }
}
