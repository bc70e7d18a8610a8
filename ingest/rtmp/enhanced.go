package rtmp

import (
	"shoal/internal/media"
	"shoal/internal/media/amf0"
	"shoal/internal/media/codec"
)

// Flags of the connect reply (Enhanced RTMP v2, FourCcInfoMask and CapsExMask).
const (
	canForward     = 4
	capsMultitrack = 2
	capsModEx      = 4
)

// connectResult returns the values of the reply to connect, with the Enhanced RTMP capabilities. It
// omits fourCcList, because old versions of librtmp cannot decode an AMF strict array.
func connectResult() []any {
	codecs := map[media.Kind]amf0.Object{}
	for _, f := range codec.Formats {
		codecs[f.Kind] = append(codecs[f.Kind], amf0.Member{Name: f.FourCC, Value: float64(canForward)})
	}
	// A connect command always has transaction ID 1. The first three properties are the customary
	// values of Adobe's Flash Media Server.
	return []any{"_result", 1.0, amf0.Object{
		{Name: "fmsVer", Value: "FMS/3,5,7,7009"},
		{Name: "capabilities", Value: 31.0},
		{Name: "mode", Value: 1.0},
		{Name: "capsEx", Value: float64(capsMultitrack | capsModEx)},
		{Name: "videoFourCcInfoMap", Value: codecs[media.Video]},
		{Name: "audioFourCcInfoMap", Value: codecs[media.Audio]},
	}, successInfo("NetConnection.Connect.Success", "Connected.")}
}
