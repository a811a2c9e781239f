package main

import (
	"bufio"
	"bytes"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"testing"
)

func TestChunkedBodyHasItsDeclaredLengthContentAndChecksum(t *testing.T) {
	for _, size := range []int64{0, 1, chunkBytes, 2*chunkBytes + 17} {
		client, server := net.Pipe()
		w := newWorker(&options{endpoint: "localhost", bucket: "b", payload: crc32Trailer}, shared{}, 0)
		w.stream = &stream{conn: client}
		r := w.putRequest("k", "", 7, size)
		go func() {
			defer client.Close()
			if err := w.send(r); err != nil {
				t.Error(err)
			}
		}()
		wire := bufio.NewReader(server)
		head, err := http.ReadRequest(wire)
		if err != nil {
			t.Fatal(err)
		}
		sent, _ := io.ReadAll(wire)
		if int64(len(sent)) != head.ContentLength {
			t.Fatalf("size %d: sent %d bytes, declared %d", size, len(sent), head.ContentLength)
		}
		want := make([]byte, size)
		r.content.fill(want, 7)
		got, err := io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(sent)))
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("size %d: the content differs: %v", size, err)
		}
		if !bytes.HasSuffix(sent, []byte(crc32Header+":"+encodeCrc32(crc32.ChecksumIEEE(want))+"\r\n\r\n")) {
			t.Fatalf("size %d: wrong trailer", size)
		}
	}
}
