package main

import "testing"

func TestRangesInOrderEachDoNotOverlap(t *testing.T) {
	o := &options{op: "range", order: "each", size: 1000, span: 90, objects: 3}
	picks, err := newPicker(o.order, o.choices(), 1)
	if err != nil || o.choices() != 33 {
		t.Fatal(err, o.choices())
	}
	w := newWorker(o, shared{picks: picks}, 0)
	var read [3][1000]bool
	for i := int64(0); i < o.choices(); i++ {
		index, offset := w.pickedRange(i)
		for at := offset; at < offset+o.span; at++ {
			if read[index][at] {
				t.Fatalf("byte %d of object %d is read twice", at, index)
			}
			read[index][at] = true
		}
	}
}
