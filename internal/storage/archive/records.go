package archive

import (
	"encoding/binary"
	"math"
	"time"
)

// This file encodes the records of APPNOTE.TXT, section 4.3. Package archive/zip does not promise
// a length, and it omits the ZIP64 field that streaming readers need in a large file's local header.

const (
	localHeaderSignature     = "PK\x03\x04"
	descriptorSignature      = "PK\x07\x08"
	directoryHeaderSignature = "PK\x01\x02"
	zip64EndSignature        = "PK\x06\x06"
	zip64LocatorSignature    = "PK\x06\x07"
	endSignature             = "PK\x05\x06"

	versionDeflate = 20
	versionZIP64   = 45
	// madeByUnix keeps unzip from taking the names to be in an MS-DOS code page.
	madeByUnix  = 3<<8 | versionZIP64 // the high byte names the system, and 3 is Unix
	regularFile = 0o100644 << 16      // the Unix mode is the high half of the external attributes

	flagDescriptor = 1 << 3 // the checksum and sizes follow the contents
	flagUTF8       = 1 << 11
	methodDeflate  = 8

	zip64FieldID     = 0x0001
	timestampFieldID = 0x5455
	// inZIP64 replaces a 32-bit value that is in a ZIP64 field or record instead.
	inZIP64 = math.MaxUint32
)

// record is a series of little-endian fields.
type record []byte

func (r *record) uint16(v int)   { *r = binary.LittleEndian.AppendUint16(*r, uint16(v)) }
func (r *record) uint32(v int64) { *r = binary.LittleEndian.AppendUint32(*r, uint32(v)) }
func (r *record) uint64(v int64) { *r = binary.LittleEndian.AppendUint64(*r, uint64(v)) }

// dosTime appends the time and date as MS-DOS stores them, which covers the years 1980 to 2107.
func (r *record) dosTime(t time.Time) {
	year := min(max(t.Year(), 1980), 2107)
	r.uint16(t.Hour()<<11 | t.Minute()<<5 | t.Second()/2)
	r.uint16((year-1980)<<9 | int(t.Month())<<5 | t.Day())
}

// entry is a file at its place in a ZIP file.
type entry struct {
	file
	offset   int64 // of the local header
	checksum uint32
}

// isLarge reports whether the descriptor has 64-bit sizes. Some readers infer that from the local
// header and others from the number of bytes that they have read, so both must agree.
func (e entry) isLarge() bool { return deflatedSize(e.size) > math.MaxUint32 }

// appendCommon appends the fields with which both headers of an entry begin.
func (e entry) appendCommon(r *record) {
	version := versionDeflate
	if max(deflatedSize(e.size), e.offset) >= inZIP64 {
		version = versionZIP64
	}
	r.uint16(version)
	r.uint16(flagDescriptor | flagUTF8)
	r.uint16(methodDeflate)
	r.dosTime(e.modified)
}

// extraFields returns the ZIP64 field, if it has values, and the time in UTC.
func (e entry) extraFields(zip64 []int64) (r record) {
	if len(zip64) > 0 {
		r.uint16(zip64FieldID)
		r.uint16(8 * len(zip64))
		for _, v := range zip64 {
			r.uint64(v)
		}
	}
	const hasModified = 1
	r.uint16(timestampFieldID)
	r.uint16(5) // length of the field: one byte of flags and four of time
	r = append(r, hasModified)
	r.uint32(max(e.modified.Unix(), 0))
	return r
}

// localHeader returns the record before a file's contents. Its checksum and sizes are only
// placeholders, because the descriptor after the contents has the real values.
func (e entry) localHeader() record {
	var size int64
	var zip64 []int64
	if e.isLarge() {
		size, zip64 = inZIP64, []int64{0, 0}
	}
	extra := e.extraFields(zip64)
	r := record(localHeaderSignature)
	e.appendCommon(&r)
	r.uint32(0) // checksum
	r.uint32(size)
	r.uint32(size)
	r.uint16(len(e.name))
	r.uint16(len(extra))
	r = append(r, e.name...)
	return append(r, extra...)
}

func (e entry) descriptor() record {
	r := record(descriptorSignature)
	r.uint32(int64(e.checksum))
	appendSize := r.uint32
	if e.isLarge() {
		appendSize = r.uint64
	}
	appendSize(deflatedSize(e.size))
	appendSize(e.size)
	return r
}

func (e entry) directoryHeader() record {
	// A size or offset that does not fit in its 32-bit header field goes into the ZIP64 field.
	// Strict ZIP readers reject a ZIP64 field that also has values that would have fit.
	var zip64 []int64
	for _, v := range []int64{e.size, deflatedSize(e.size), e.offset} {
		if v >= inZIP64 {
			zip64 = append(zip64, v)
		}
	}
	extra := e.extraFields(zip64)
	r := record(directoryHeaderSignature)
	r.uint16(madeByUnix)
	e.appendCommon(&r)
	r.uint32(int64(e.checksum))
	r.uint32(min(deflatedSize(e.size), inZIP64))
	r.uint32(min(e.size, inZIP64))
	r.uint16(len(e.name))
	r.uint16(len(extra))
	r.uint16(0) // length of the comment
	r.uint16(0) // disk
	r.uint16(0) // internal attributes
	r.uint32(regularFile)
	r.uint32(min(e.offset, inZIP64))
	r = append(r, e.name...)
	return append(r, extra...)
}

// directoryEnd returns the records that follow a directory of the given size and offset.
func directoryEnd(entries int, size, offset int64) (r record) {
	if entries >= math.MaxUint16 || max(size, offset) >= inZIP64 {
		r = zip64DirectoryEnd(entries, size, offset)
	}
	r = append(r, endSignature...)
	r.uint16(0)                            // this disk
	r.uint16(0)                            // the directory's disk
	r.uint16(min(entries, math.MaxUint16)) // on this disk
	r.uint16(min(entries, math.MaxUint16))
	r.uint32(min(size, inZIP64))
	r.uint32(min(offset, inZIP64))
	r.uint16(0) // length of the comment
	return r
}

func zip64DirectoryEnd(entries int, size, offset int64) record {
	r := record(zip64EndSignature)
	r.uint64(44) // length of the rest of this record
	r.uint16(madeByUnix)
	r.uint16(versionZIP64)
	r.uint32(0)              // this disk
	r.uint32(0)              // the directory's disk
	r.uint64(int64(entries)) // on this disk
	r.uint64(int64(entries))
	r.uint64(size)
	r.uint64(offset)

	r = append(r, zip64LocatorSignature...)
	r.uint32(0) // the disk of the record above
	r.uint64(offset + size)
	r.uint32(1) // number of disks
	return r
}
