// Package gaps copies the gaps of connectors from the catalog to the table nyala.gaps, where users can
// query them. A gap is a range of offsets that a connector has never read, for example because Kafka had
// deleted them. It also copies the rowsets that tables have given up.
//
// Package job runs the copy on the catalog's leader. This package has no goroutine and no lock.
// It is tested where gaps arise, in the packages connectors, seek and job/cold.
package gaps
