package main

import "time"

// The mix of a query engine that reads Parquet files and writes a result. A round reads eight splits and uploads one
// file. A split reads the footer's length, the footer, and five column chunks.
const (
	splitRequests = 7
	scanRound     = 8*splitRequests + 1
	trailerBytes  = 8
	footerBytes   = 48 << 10
	chunkBytesMin = 1 << 20
	chunkBytesMax = chunkBytesMin << (splitRequests - 3)
	scanOutputs   = 4 // Uploads overwrite these keys in turn, so that a long run needs no more space.
)

// scan runs request i of that mix. The latencies are those of the column chunks.
func scan(w *worker, i int64) error {
	position := i % scanRound
	if position == scanRound-1 {
		return w.uploadParts(keyName("out-"+w.o.prefix, i/scanRound%scanOutputs))
	}
	index := w.picked(i)
	switch position % splitRequests {
	case 0:
		return w.readRange(index, w.o.size-trailerBytes, trailerBytes)
	case 1:
		return w.readRange(index, w.o.size-footerBytes, footerBytes)
	}
	span, begin := int64(chunkBytesMin)<<(position%splitRequests-2), time.Now()
	err := w.readRange(index, w.random.Int63n(w.o.size-span+1), span)
	w.tally.latencies = append(w.tally.latencies, time.Since(begin).Nanoseconds())
	return err
}
