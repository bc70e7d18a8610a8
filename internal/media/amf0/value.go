// Package amf0 implements Adobe's "Action Message Format -- AMF 0" (2007), as used in RTMP commands
// and FLV script tags. The decoder has hard limits for untrusted input. The encoder supports the
// few types that Shoal sends.
//
// Decoded values never alias the input, and use at most a small multiple of its size in memory.
package amf0

// Supported type markers (section 2.1). All others are rejected: movie clip and record set are
// reserved, and no encoder sends references, XML documents or typed objects.
const (
	markerNumber      = 0x00
	markerBoolean     = 0x01
	markerString      = 0x02
	markerObject      = 0x03
	markerNull        = 0x05
	markerUndefined   = 0x06
	markerECMAArray   = 0x08
	markerObjectEnd   = 0x09
	markerStrictArray = 0x0a
	markerDate        = 0x0b
	markerLongString  = 0x0c
	markerUnsupported = 0x0d
)

// Object is an anonymous object (section 2.5) or a decoded ECMA array (section 2.10), with its
// members in wire order.
type Object []Member

// ECMAArray is an object that is written as an ECMA array: the form in which encoders send
// onMetaData.
type ECMAArray Object

// Member is one property of an Object.
type Member struct {
	Name  string
	Value any
}

// Array is a strict array (section 2.12).
type Array []any

// Date is a time in milliseconds since 1970 (section 2.13). The encoded time zone is ignored.
type Date float64

// Get returns the value of the last property with the given name, or nil.
func (o Object) Get(name string) any {
	for n := len(o) - 1; n >= 0; n-- {
		if o[n].Name == name {
			return o[n].Value
		}
	}
	return nil
}

// String returns the named property, or "" if it is missing or not a string.
func (o Object) String(name string) string {
	s, _ := o.Get(name).(string)
	return s
}
