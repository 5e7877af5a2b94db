// Package exporter runs the scheduled exports of the definition as jobs, and reports on them. Package lake
// writes their files. It knows no node, so this package also connects it to the catalog.
//
// Package job runs each export. This package has no goroutine and no lock.
package exporter
