// Package broker forwards the names of release 0.1.0 to the package's current import path.
//
// Deprecated: use [nyala/tools/broker].
package broker

import "nyala/tools/broker"

// The types of nyala/tools/broker.
type (
	Broker          = broker.Broker
	Event           = broker.Event
	Generator       = broker.Generator
	Options         = broker.Options
	Prepared        = broker.Prepared
	Producer        = broker.Producer
	ProducerOptions = broker.ProducerOptions
)

// The functions of nyala/tools/broker.
var (
	NewGenerator = broker.NewGenerator
	NewProducer  = broker.NewProducer
	Prepare      = broker.Prepare
	Start        = broker.Start
)
