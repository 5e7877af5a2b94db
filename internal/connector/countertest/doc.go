// Package countertest checks with Porcupine that increments and conditional writes are linearizable.
// Only tests import it. They inject the faults, and run each client in a goroutine of their own.
//
// All clients contend for one row at a time. Each request to a row adds another power of 4, so a sum
// shows which ones it includes, and no doubled request looks like another one. A row is replaced or
// deleted only on the condition of its sum, so no write hides a wrong one.
package countertest
