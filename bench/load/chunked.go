package main

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"strconv"
)

const (
	crc32Trailer     = "crc32-trailer"
	crc32Header      = "x-amz-checksum-crc32"
	streamingPayload = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	chunkBytes       = 128 << 10 // As the AWS SDK for Java sends them.
)

// addCrc32Trailer makes the body aws-chunked. Its checksum is computed while it is sent.
func addCrc32Trailer(_ *worker, r *request) {
	r.chunked = true
	r.payloadHash = streamingPayload
	r.plain = append(r.plain, header{"Content-Encoding", "aws-chunked"})
	r.amz = append(r.amz, header{"x-amz-decoded-content-length", strconv.FormatInt(r.size, 10)},
		header{"x-amz-sdk-checksum-algorithm", "CRC32"}, header{"x-amz-trailer", crc32Header})
}

func encodeCrc32(sum uint32) string {
	var raw [4]byte
	binary.BigEndian.PutUint32(raw[:], sum)
	return base64.StdEncoding.EncodeToString(raw[:])
}

func lastChunk(checksum string) string { return "0\r\n" + crc32Header + ":" + checksum + "\r\n\r\n" }

// chunkedLength is the Content-Length of `size` bytes in chunks, with the trailer.
func chunkedLength(size int64) int64 {
	framing := func(bytes int64) int64 { return int64(len(strconv.FormatInt(bytes, 16)) + len("\r\n\r\n")) }
	length := size + size/chunkBytes*framing(chunkBytes) + int64(len(lastChunk(encodeCrc32(0))))
	if rest := size % chunkBytes; rest > 0 {
		length += framing(rest)
	}
	return length
}

// sendChunks sends the head that is in the send buffer, then the body. It leaves the checksum in the request.
func (w *worker) sendChunks(r *request) error {
	if cap(w.out) < sendBytes {
		w.out = append(make([]byte, 0, sendBytes), w.out...)
	}
	out, sum := w.out, uint32(0)
	for sent := int64(0); sent < r.size; {
		size := r.size - sent
		if size > chunkBytes {
			size = chunkBytes
		}
		out = append(strconv.AppendInt(out, size, 16), "\r\n"...)
		piece := out[len(out) : len(out)+int(size)]
		r.content.fill(piece, r.offset+sent)
		sum = crc32.Update(sum, crc32.IEEETable, piece)
		if _, err := w.stream.conn.Write(append(out[:len(out)+len(piece)], "\r\n"...)); err != nil {
			return err
		}
		out, sent = out[:0], sent+size
	}
	r.checksum = encodeCrc32(sum)
	_, err := w.stream.conn.Write(append(out, lastChunk(r.checksum)...))
	return err
}
