// Package coldcrc computes checksums of memory that has probably left the CPU's caches, as a log
// entry does while it waits in a queue.
//
// hash/crc32 reads three short streams within a page, which the CPU prefetches poorly. Loading
// several pages side by side first halves the time. On cached memory, it adds a tenth.
package coldcrc
