// Package startoffsets has the text of a start_from that lists offsets, such as "orders:0:6, orders:1:9".
//
// The list is kept as one string, so that the settings that contain it stay comparable. Package configs
// writes that string, and package ingest reads it.
package startoffsets
