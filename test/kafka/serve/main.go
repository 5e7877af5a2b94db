// Command serve runs an Apache Kafka for manual experiments. It prints the address, and stops on
// SIGINT or SIGTERM.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"nyala/test/kafka"
)

func main() {
	dir := flag.String("dir", "", "data directory, which is kept on exit (default: a temporary one)")
	topic := flag.String("topic", "", "a topic to create")
	partitions := flag.Int("partitions", 8, "partitions of the topic")
	port := flag.Int("port", 9092, "client port; 0 means any free one")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := serve(ctx, kafka.Options{Dir: *dir, Port: *port}, *topic, int32(*partitions)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(ctx context.Context, o kafka.Options, topic string, partitions int32) error {
	fmt.Fprintln(os.Stderr, "starting Kafka; the first run downloads it, which takes a minute or two")
	broker, err := kafka.Start(ctx, o)
	if err != nil {
		if ctx.Err() != nil {
			return nil // Ctrl-C
		}
		return err
	}
	defer broker.Close()
	if topic != "" {
		if err := kafka.CreateTopic(ctx, broker.Addr(), topic, partitions); err != nil {
			return err
		}
	}
	fmt.Println(broker.Addr())
	fmt.Fprintln(os.Stderr, "press Ctrl-C to stop Kafka; its data is removed unless -dir was given")
	<-ctx.Done()
	return broker.Stop()
}
