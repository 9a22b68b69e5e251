package robustness

// A reader of moat's WAL segments, written from docs/internals/formats/wal.md.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	segmentHeaderBytes = 4096
	recordHeaderBytes  = 24
	itemHeaderBytes    = 24

	lastRecordBit = 1 << 31
	witnessRecord = lastRecordBit - 1

	kindCommand   = 1
	kindHardState = 16
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

// segmentEntries returns the entries of a segment's complete batches, including those that were replaced later.
func segmentEntries(segment []byte) ([]entry, error) {
	if len(segment) < segmentHeaderBytes || string(segment[:8]) != "moat-wal" ||
		le.Uint32(segment[8:]) != crc32.Checksum(segment[12:segmentHeaderBytes], castagnoli) {
		return nil, errors.New("the segment has no valid header")
	}
	if version := le.Uint32(segment[12:]); version != 1 {
		return nil, fmt.Errorf("the segment has format version %d, but this test reads only version 1", version)
	}
	firstIndex, precedingTerm := le.Uint64(segment[72:]), le.Uint64(segment[80:])
	terms := map[uint64]uint64{firstIndex - 1: precedingTerm}

	var entries []entry
	for items := segmentItems(segment); len(items) > 0; {
		if len(items) < itemHeaderBytes || len(items)-itemHeaderBytes < int(le.Uint32(items[4:])) {
			return nil, errors.New("a batch ends within an item")
		}
		kind, end := le.Uint32(items), itemHeaderBytes+int(le.Uint32(items[4:]))
		id := entryID{index: le.Uint64(items[8:]), term: le.Uint64(items[16:])}
		data := items[itemHeaderBytes:end]
		items = items[end:]
		if kind == kindHardState {
			continue
		}
		previousTerm, known := terms[id.index-1]
		if !known {
			return nil, fmt.Errorf("entry %d follows a gap", id.index)
		}
		terms[id.index] = id.term
		e := entry{entryID: id, previousTerm: previousTerm}
		if kind == kindCommand {
			e.request = data
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// segmentItems returns the concatenated record bodies of the complete batches.
func segmentItems(segment []byte) []byte {
	var items []byte
	complete := 0
	for offset := segmentHeaderBytes; ; {
		body, number, valid := record(segment, offset)
		if !valid {
			return items[:complete]
		}
		if number&^lastRecordBit != witnessRecord {
			items = append(items, body...)
			if number&lastRecordBit != 0 {
				complete = len(items)
			}
		}
		offset += (recordHeaderBytes + len(body) + 7) &^ 7
	}
}

func record(segment []byte, offset int) (body []byte, number uint32, valid bool) {
	if offset+recordHeaderBytes > len(segment) {
		return nil, 0, false
	}
	identity := bytes.Clone(segment[24:56]) // cluster ID, member ID, sequence number and salt
	seed := crc32.Checksum(le.AppendUint64(identity, uint64(offset)), castagnoli)
	header, rest := segment[offset:offset+recordHeaderBytes], segment[offset+recordHeaderBytes:]
	length := int(le.Uint32(header[16:]))
	if le.Uint32(header) != crc32.Update(seed, castagnoli, header[4:]) || length > len(rest) ||
		le.Uint32(header[4:]) != crc32.Update(seed, castagnoli, rest[:length]) {
		return nil, 0, false
	}
	return rest[:length], le.Uint32(header[20:]), true
}
