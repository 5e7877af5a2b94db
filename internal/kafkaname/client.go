package kafkaname

// The name of a node in Kafka.

// ClientID returns the client id with which a node connects to the brokers.
func ClientID(node string) string { return "nyala-" + node }
